// One attempt, on connections of its own.
#include "linker/source_transactions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "client/find_coordinator.h"
#include "replication/topic_lookup.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"

namespace moldau::linker {
namespace {

// To find the coordinator, and as long again for its responses.
constexpr base::Duration kTransactionAskTime = std::chrono::seconds(3);
constexpr std::int16_t kEndRaisesEpochVersion = 5;

using Described = client::ClientResult<txn::AtSource>;

txn::AtSource untold(wire::ErrorCode error) { return {.silent = wire::is_retriable(error)}; }

rt::Task<Described> describe_transaction(client::Channel* channel, base::TransactionalId id,
                                         bool* has_offsets) {
  wire::DescribeTransactionsRequest request;
  request.transactional_ids.push_back(std::move(id));
  const auto response =
      CO_TRY(co_await channel->call<wire::DescribeTransactionsResponse>(std::move(request), 0));
  if (response.transaction_states.empty()) co_return txn::AtSource();
  const auto& told = response.transaction_states.front();
  const auto* state = std::ranges::find(txn::kStateNames, told.transaction_state);
  if (told.error_code != wire::ErrorCode::kNone || state == txn::kStateNames.end()) {
    co_return untold(told.error_code);
  }
  *has_offsets = std::ranges::any_of(
      told.topics, [](const auto& one) { return one.topic.view() == broker::kOffsetsTopic; });
  co_return txn::AtSource{
      .entry = txn::Transaction{.producer = {.id = told.producer_id, .epoch = told.producer_epoch},
                                .state = static_cast<txn::State>(state - txn::kStateNames.begin()),
                                .timeout = told.transaction_timeout_ms,
                                .started = told.transaction_start_time_ms}};
}

rt::Task<Described> settle_transaction(client::Channel* channel,
                                       const TransactionQuestion* question) {
  bool has_offsets = false;
  txn::AtSource told = CO_TRY(co_await describe_transaction(channel, question->id, &has_offsets));
  const auto version =
      question->keeps_epoch
          ? channel->common_version(wire::ApiKey::kEndTxn, 0, kEndRaisesEpochVersion - 1)
          : channel->common_version(wire::ApiKey::kEndTxn, kEndRaisesEpochVersion,
                                    kEndRaisesEpochVersion);
  if (!version || !told.entry || told.entry->state != txn::State::kOngoing ||
      told.entry->producer != question->departed) {
    co_return told;
  }
  wire::EndTxnRequest end;
  end.transactional_id = question->id;
  end.producer_id = told.entry->producer.id;
  end.producer_epoch = told.entry->producer.epoch;
  end.committed = question->commits && (question->copies_offsets || !has_offsets);
  // The producer's own request may have come first.
  const auto ended = CO_TRY(co_await channel->call<wire::EndTxnResponse>(std::move(end), *version));
  if (wire::is_retriable(ended.error_code)) co_return untold(ended.error_code);
  co_return co_await describe_transaction(channel, question->id, &has_offsets);
}

rt::Task<Described> ask_its_coordinator(ShortLivedClient* source,
                                        const TransactionQuestion* question) {
  client::Cluster* cluster = source->get();
  CO_TRY(co_await cluster->refresh(std::nullopt, cluster->default_deadline()));
  const auto found = CO_TRY(co_await client::find_coordinator(
      cluster, client::CoordinatorOf::kTransaction, std::vector(1, question->id.value()),
      cluster->default_deadline()));
  if (found.coordinators.empty()) co_return txn::AtSource();
  const auto& coordinator = found.coordinators.front();
  if (coordinator.error_code != wire::ErrorCode::kNone) co_return untold(coordinator.error_code);
  source->allow(kTransactionAskTime);
  const auto channel = CO_TRY(co_await cluster->channel(coordinator.node_id));
  co_return co_await settle_transaction(channel.get(), question);
}

}  // namespace

rt::Task<txn::AtSource> ask_about_transaction(LocalCluster* local_cluster,
                                              TransactionQuestion question) {
  const auto link = links::find_link(*local_cluster->broker().image(), question.link);
  if (!link) co_return txn::AtSource();
  auto options = co_await local_cluster->options_for(*link);
  if (!options) co_return txn::AtSource();
  options->patience = base::Duration(0);
  ShortLivedClient source(local_cluster->loop(), std::move(*options), kTransactionAskTime);
  const Described told = co_await ask_its_coordinator(&source, &question);
  co_await source.close();
  co_return told.value_or(txn::AtSource{.silent = true});
}

}  // namespace moldau::linker
