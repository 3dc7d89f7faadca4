// DescribeTransactions and ListTransactions (KIP-664, 994, 1152): what is committed of the
// transactional ids that this broker coordinates.
#include <algorithm>
#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/match_names.h"
#include "apis/may.h"
#include "apis/response_sizes.h"
#include "apis/transactions/transactions.h"
#include "coordinator/transaction_host.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using DescribedTransaction = wire::DescribeTransactionsResponse::TransactionState;

DescribedTransaction transaction_refused(base::TransactionalId id, ErrorCode error) {
  DescribedTransaction described;
  described.transactional_id = std::move(id);
  described.error_code = error;
  return described;
}

rt::Task<DescribedTransaction> describe_transaction_here(Located place, base::TransactionalId id) {
  const auto coordinator = place.shard->transactions().coordinator(place.id);
  if (!coordinator) co_return transaction_refused(std::move(id), coordinator.error());
  const txn::Transaction* found = (*coordinator)->find(id);
  if (found == nullptr)
    co_return transaction_refused(std::move(id), ErrorCode::kTransactionalIdNotFound);
  DescribedTransaction described{.transactional_id = std::move(id),
                                 .transaction_state = std::string(txn::name_of(found->state)),
                                 .transaction_timeout_ms = found->timeout,
                                 .transaction_start_time_ms = found->started,
                                 .producer_id = found->producer.id,
                                 .producer_epoch = found->producer.epoch};
  for (const base::TopicPartition& each : found->partitions) {
    if (described.topics.empty() || described.topics.back().topic != each.topic) {
      described.topics.emplace_back().topic = each.topic;
    }
    described.topics.back().partitions.push_back(each.partition);
  }
  co_return described;
}

// Read by all loops while the request waits.
struct TransactionFilter {
  std::bitset<txn::kStateNames.size()> states;
  std::set<base::ProducerId> producers;  // empty: all
  std::optional<base::Timestamp> started_before;

  [[nodiscard]] bool takes(const txn::Transaction& transaction) const {
    return states.test(static_cast<std::size_t>(transaction.state)) &&
           (producers.empty() || producers.contains(transaction.producer.id)) &&
           (!started_before || transaction.started < *started_before);
  }
};

void read_transaction_filter(const wire::ListTransactionsRequest& request, base::Timestamp now,
                             TransactionFilter& filter, std::vector<std::string>& unknown_states) {
  if (request.state_filters.empty()) filter.states.set();
  for (const std::string& name :
       std::set(request.state_filters.begin(), request.state_filters.end())) {
    const auto* found = std::ranges::find(txn::kStateNames, name);
    if (found == txn::kStateNames.end()) {
      unknown_states.push_back(name);
    } else {
      filter.states.set(static_cast<std::size_t>(found - txn::kStateNames.begin()));
    }
  }
  filter.producers.insert(request.producer_id_filters.begin(), request.producer_id_filters.end());
  if (request.duration_filter.count() >= 0) {
    filter.started_before = base::Timestamp(now.value() - request.duration_filter.count());
  }
}

// False while some are being loaded.
rt::Task<bool> list_transactions_here(ApiContext* shard, const TransactionFilter* filter,
                                      wire::ListTransactionsResponse* response) {
  const auto list = [&](const base::TransactionalId& id, const txn::Transaction& transaction) {
    if (!filter->takes(transaction)) return;
    response->transaction_states.push_back(
        {.transactional_id = id,
         .producer_id = transaction.producer.id,
         .transaction_state = std::string(txn::name_of(transaction.state))});
  };
  co_return shard->transactions().for_each(
      [&](const txn::TransactionCoordinator& coordinator) { coordinator.for_each(list); });
}

// False when the expression is refused. The response has no place for the reason.
rt::Task<bool> keep_matching(ApiContext* shard, const RequestContext* context,
                             std::string expression, wire::ListTransactionsResponse* response) {
  std::vector<std::string_view> ids;
  for (const auto& listed : response->transaction_states) {
    ids.push_back(listed.transactional_id.view());
  }
  const auto found = co_await match_names(&shard->loop(), {.expression = expression,
                                                           .names = ids,
                                                           .turns = &shard->pattern_turns(),
                                                           .stop = context->peer_gone});
  if (!found) {
    shard->peer_log().write(base::LogLevel::kInfo,
                            "the pattern of a ListTransactions from {} is refused: {}",
                            {context->peer.to_string(), found.error()});
    co_return false;
  }
  auto all = std::exchange(response->transaction_states, {});
  for (const std::size_t i : *found) response->transaction_states.push_back(std::move(all[i]));
  co_return true;
}

}  // namespace

rt::Task<wire::DescribeTransactionsResponse> handle_describe_transactions(
    ApiContext* shard, RequestContext context, wire::DescribeTransactionsRequest request) {
  wire::DescribeTransactionsResponse response;
  std::set<std::string_view> seen;
  std::size_t repeated_bytes = 0;
  for (const base::TransactionalId& id : request.transactional_ids) {
    const bool repeated = !seen.insert(id.view()).second;
    const auto place = locate_transaction_coordinator(*shard, id);
    DescribedTransaction described;
    if (!may(*shard, context, Operation::kDescribe, id)) {
      described = transaction_refused(id, ErrorCode::kTransactionalIdAuthorizationFailed);
    } else if (id.view().empty() || (repeated && repeated_bytes > repeated_bytes_max(*shard))) {
      described = transaction_refused(id, ErrorCode::kInvalidRequest);
    } else if (!place) {
      described = transaction_refused(id, place.error());
    } else {
      described = co_await rt::call(shard->loop(), place->shard->loop(),
                                    describe_transaction_here(*place, id));
    }
    for (const auto& topic : described.topics) {
      const std::size_t size =
          topic.topic.view().size() + topic.partitions.size() * sizeof(std::int32_t);
      if (repeated) repeated_bytes += sizeof(topic) + size;
    }
    std::erase_if(described.topics, [&](const auto& topic) {
      return !shard->authorizer().allows(context, Operation::kDescribe, ResourceType::kTopic,
                                         topic.topic.view());
    });
    response.transaction_states.push_back(std::move(described));
  }
  co_return response;
}

rt::Task<wire::ListTransactionsResponse> handle_list_transactions(
    ApiContext* shard, RequestContext context, wire::ListTransactionsRequest request) {
  wire::ListTransactionsResponse response;
  TransactionFilter filter;
  read_transaction_filter(request, shard->loop().wall_now(), filter,
                          response.unknown_state_filters);
  const std::string expression = request.transactional_id_pattern.value_or("");
  for (std::size_t i = 0; i < shard->broker().shard_count(); ++i) {
    ApiContext* there = &shard->broker().shard(i);
    const bool all = co_await rt::call(shard->loop(), there->loop(),
                                       list_transactions_here(there, &filter, &response));
    if (all) continue;
    co_return wire::ListTransactionsResponse{.error_code = ErrorCode::kCoordinatorLoadInProgress};
  }
  std::erase_if(response.transaction_states, [&](const auto& listed) {
    return !shard->authorizer().allows(context, Operation::kDescribe,
                                       ResourceType::kTransactionalId,
                                       listed.transactional_id.view());
  });
  if (!expression.empty() && !co_await keep_matching(shard, &context, expression, &response)) {
    co_return wire::ListTransactionsResponse{.error_code = ErrorCode::kInvalidRegularExpression};
  }
  co_return response;
}

}  // namespace moldau::broker
