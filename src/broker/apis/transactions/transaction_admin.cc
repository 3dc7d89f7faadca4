// DescribeTransactions and ListTransactions (KIP-664, 994, 1152): what is committed of the
// transactional ids that this broker coordinates.
#include <algorithm>
#include <bitset>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/match_names.h"
#include "apis/may.h"
#include "apis/response_sizes.h"
#include "apis/transactions/transactions.h"
#include "coordinator/transaction_host.h"
#include "wire/lists_tags.h"
#include "wire/tag_content.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using DescribedTransaction = wire::DescribeTransactionsResponse::TransactionState;
using ListedTransaction = wire::ListTransactionsResponse::TransactionState;

DescribedTransaction transaction_refused(base::TransactionalId id, ErrorCode error) {
  DescribedTransaction described;
  described.transactional_id = std::move(id);
  described.error_code = error;
  return described;
}

rt::Task<DescribedTransaction> describe_transaction_here(Located place, base::TransactionalId id) {
  const auto recalled = co_await place.shard->transactions().recall(place.id, &id);
  if (!recalled) co_return transaction_refused(std::move(id), recalled.error());
  const txn::Transaction* found = *recalled;
  if (found == nullptr)
    co_return transaction_refused(std::move(id), ErrorCode::kTransactionalIdNotFound);
  DescribedTransaction described{.transactional_id = std::move(id),
                                 .transaction_state = std::string(txn::name_of(found->state)),
                                 .transaction_timeout_ms = found->timeout,
                                 .transaction_start_time_ms = found->started,
                                 .producer_id = found->producer.id,
                                 .producer_epoch = found->producer.epoch};
  for (const base::TopicPartition& each : found->partitions) {
    wire::entry_of_topic(described.topics, each.topic).partitions.push_back(each.partition);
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
  [[nodiscard]] bool takes_finished() const {
    using enum txn::State;
    const auto has = [&](txn::State state) { return states.test(static_cast<std::size_t>(state)); };
    return has(kEmpty) || has(kCompleteCommit) || has(kCompleteAbort);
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

// The ids come a piece at a time, so that those which ACLs or the pattern hide take no memory.
struct TransactionListing {
  TransactionFilter filter;
  std::string expression;
  std::vector<base::Offset> stored;    // of the coordinator whose turn it is
  std::span<const base::Offset> left;  // of those
  std::vector<ListedTransaction> piece;
  std::size_t bytes = 0;   // of the response
  std::size_t hidden = 0;  // by ACLs
  wire::ListTransactionsResponse response;

  void add(const base::TransactionalId& id, const txn::Transaction& transaction) {
    if (!filter.takes(transaction)) return;
    piece.push_back({.transactional_id = id,
                     .producer_id = transaction.producer.id,
                     .transaction_state = std::string(txn::name_of(transaction.state))});
  }
};

rt::Task<std::vector<base::TopicIdPartition>> transaction_coordinators_here(ApiContext* shard) {
  co_return shard->transactions().led_partitions();
}

// The first piece is what memory has. The stored offsets are noted in the same step, so an id that
// enters or leaves memory later is listed once. False when the client is to ask again.
rt::Task<bool> list_piece_here(Located place, TransactionListing* listing) {
  TransactionHost& host = place.shard->transactions();
  if (!listing->left.empty()) {
    const auto records = co_await host.read_stored(place.id, &listing->left);
    if (!records) co_return false;
    for (const txn::StoredRecord& each : *records) listing->add(each.id, each.transaction);
    co_return true;
  }
  const auto core = host.coordinator(place.id);
  if (!core) co_return false;
  (*core)->for_each([&](const auto& id, const auto& each) { listing->add(id, each); });
  if (listing->filter.takes_finished()) listing->stored = (*core)->stored_offsets();
  listing->left = listing->stored;
  co_return true;
}

// False when the expression is refused. The response has no place for the reason.
rt::Task<bool> keep_matching(ApiContext* shard, const RequestContext* context,
                             TransactionListing* listing) {
  if (listing->expression.empty()) co_return true;
  std::vector<std::string_view> ids;
  for (const auto& listed : listing->piece) ids.push_back(listed.transactional_id.view());
  const auto found = co_await match_names(&shard->loop(), {.expression = listing->expression,
                                                           .names = ids,
                                                           .turns = &shard->pattern_turns(),
                                                           .stop = context->peer_gone});
  if (!found) {
    shard->peer_log().write(base::LogLevel::kInfo,
                            "the pattern of a ListTransactions from {} is refused: {}",
                            {context->peer.to_string(), found.error()});
    co_return false;
  }
  auto all = std::exchange(listing->piece, {});
  for (const std::size_t i : *found) listing->piece.push_back(std::move(all[i]));
  co_return true;
}

// Moves what the caller may see and has asked for into the response.
rt::Task<ErrorCode> keep_piece(ApiContext* shard, const RequestContext* context,
                               TransactionListing* listing) {
  listing->hidden += std::erase_if(listing->piece, [&](const auto& listed) {
    return !shard->authorizer().allows(*context, Operation::kDescribe,
                                       ResourceType::kTransactionalId,
                                       listed.transactional_id.view());
  });
  if (!co_await keep_matching(shard, context, listing)) {
    co_return ErrorCode::kInvalidRegularExpression;
  }
  for (ListedTransaction& listed : std::exchange(listing->piece, {})) {
    // It is there twice while the list grows, and while it is encoded.
    listing->bytes += 2 * (sizeof(listed) + listed.transactional_id.view().size());
    listing->response.transaction_states.push_back(std::move(listed));
  }
  const std::size_t bytes_max = shard->transactions().listed_bytes_max();
  if (listing->bytes <= bytes_max) co_return ErrorCode::kNone;
  shard->peer_log().write(
      base::LogLevel::kInfo,
      "a ListTransactions from {} is refused: its response would take more than {} bytes; filter "
      "by state or by pattern, or raise moldau.transactions.bytes",
      {context->peer.to_string(), bytes_max});
  co_return ErrorCode::kInvalidRequest;
}

rt::Task<ErrorCode> list_all_transactions(ApiContext* shard, const RequestContext* context,
                                          TransactionListing* listing) {
  for (std::size_t i = 0; i < shard->broker().shard_count(); ++i) {
    ApiContext* there = &shard->broker().shard(i);
    const auto led =
        co_await rt::call(shard->loop(), there->loop(), transaction_coordinators_here(there));
    for (const base::TopicIdPartition& id : led) {
      const Located place{.shard = there, .id = id};
      do {
        const bool reads = !listing->left.empty();
        if (!co_await rt::call(shard->loop(), there->loop(), list_piece_here(place, listing))) {
          co_return ErrorCode::kCoordinatorLoadInProgress;
        }
        if (!reads) continue;  // Each match compiles the pattern anew.
        const ErrorCode error = co_await keep_piece(shard, context, listing);
        if (error != ErrorCode::kNone) co_return error;
      } while (!listing->left.empty());
    }
  }
  co_return co_await keep_piece(shard, context, listing);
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
  TransactionListing listing;
  read_transaction_filter(request, shard->loop().wall_now(), listing.filter,
                          listing.response.unknown_state_filters);
  listing.expression = request.transactional_id_pattern.value_or("");
  const ErrorCode error = co_await list_all_transactions(shard, &context, &listing);
  if (error != ErrorCode::kNone) co_return wire::ListTransactionsResponse{.error_code = error};
  if (listing.hidden > 0 && wire::has_tag(request.unknown_tags, wire::kLeftOutTag))
    listing.response.unknown_tags.push_back({.tag = wire::kLeftOutTag, .bytes = {}});
  co_return std::move(listing.response);
}

}  // namespace moldau::broker
