// The requests that a transaction coordinator serves. It is on the loop of the partition of
// __transaction_state that keeps the transactional id, or on another broker. All are called on the
// loop of `shard`. Order of checks as in KafkaApis.scala (4.4).
#pragma once

#include <expected>

#include "apis/on_partition.h"
#include "base/ids.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_offsets_to_txn_response.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/add_partitions_to_txn_response.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/list_transactions_request.h"
#include "wire/list_transactions_response.h"

namespace moldau::broker {

class ApiContext;

// kNotCoordinator when it is not on this broker, also before __transaction_state exists.
[[nodiscard]] std::expected<Located, wire::ErrorCode> locate_transaction_coordinator(
    ApiContext& asking, const base::TransactionalId& id);

// An InitProducerId that has this transactional id.
rt::Task<wire::InitProducerIdResponse> init_transactional_producer(
    ApiContext* shard, RequestContext context, base::TransactionalId id,
    wire::InitProducerIdRequest request);
// What a leader asks, in the form of version 4 and later; without authorization.
rt::Task<wire::AddPartitionsToTxnResponse> add_partitions_for_broker(
    ApiContext* shard, wire::AddPartitionsToTxnRequest request);

rt::Task<wire::AddPartitionsToTxnResponse> handle_add_partitions_to_txn(
    ApiContext* shard, RequestContext context, wire::AddPartitionsToTxnRequest request);
rt::Task<wire::AddOffsetsToTxnResponse> handle_add_offsets_to_txn(
    ApiContext* shard, RequestContext context, wire::AddOffsetsToTxnRequest request);
rt::Task<wire::EndTxnResponse> handle_end_txn(ApiContext* shard, RequestContext context,
                                              wire::EndTxnRequest request);
// transaction_admin.cc
rt::Task<wire::DescribeTransactionsResponse> handle_describe_transactions(
    ApiContext* shard, RequestContext context, wire::DescribeTransactionsRequest request);
rt::Task<wire::ListTransactionsResponse> handle_list_transactions(
    ApiContext* shard, RequestContext context, wire::ListTransactionsRequest request);

}  // namespace moldau::broker
