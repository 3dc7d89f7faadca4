// Whatever record a log holds, a coordinator that loads it either says that it cannot read it or
// goes on: its timers run, its markers can be written, and a producer can start with that id.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/assert.h"
#include "txn/transaction_coordinator.h"
#include "txn/transaction_record.h"

namespace {

using namespace moldau;

// Commits and writes all that follows from `output`.
void carry_out(txn::TransactionCoordinator& coordinator, const txn::Output& output,
               const coord::Moment& moment) {
  if (output.append) {
    for (const coord::RecordBytes& record : output.append->records) {
      ASSERT(txn::decode_record(record).has_value());
    }
    // There is one id, so each batch has one record.
    const base::Offset offset(static_cast<std::int64_t>(output.append->batch));
    coordinator.appended(output.append->batch, offset + 1);
    carry_out(coordinator, coordinator.committed(output.append->batch, moment), moment);
  }
  for (const txn::Markers& markers : output.markers) {
    carry_out(coordinator, coordinator.markers_written(markers.id, moment), moment);
  }
}

}  // namespace

// The input is the value of the record.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::TransactionalId id("id");
  coord::RecordBytes record = txn::encode_record(id, nullptr, 2);
  record.value = base::SharedBytes::copy_of(std::as_bytes(std::span(data, size)));
  static_cast<void>(txn::decode_record({.key = *record.value, .value = {}}).has_value());
  txn::Outcomes outcomes;
  txn::TransactionCoordinator coordinator({}, outcomes);
  coordinator.set_feature_level(2);
  if (!coordinator.replay(record, base::Offset(0))) return 0;
  const coord::Moment moment{.now = {}, .wall = base::Timestamp(1'000'000)};
  carry_out(coordinator, coordinator.committed(coord::kLoadedBatch, moment), moment);
  carry_out(coordinator, coordinator.step(coord::Tick{}, moment), moment);
  const txn::Request init{.id = id, .body = txn::Init{.timeout = std::chrono::seconds(1)}};
  // The first may only abort what is open.
  for (coord::Token token = 1; token <= 2; ++token) {
    const txn::Caller caller{.token = token, .unused_id = base::ProducerId(7)};
    carry_out(coordinator, coordinator.step(caller, init, moment), moment);
  }
  const txn::Transaction* started = coordinator.find(id);
  ASSERT(started != nullptr && started->state == txn::State::kEmpty);
  return 0;
}
