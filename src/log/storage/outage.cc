#include "storage/outage.h"

#include <utility>

namespace moldau::storage {

Error offline_error(std::string_view directory, const Error& cause) {
  return {.code = ErrorCode::kKafkaStorageError,
          .message = "data directory " + std::string(directory) + " is offline: " + cause.message,
          .io = cause.io,
          .offline = true};
}

Outage::Outage(rt::Loop& owners_loop, std::string path)
    : loop_(&owners_loop), path_(std::move(path)), alarm_(*this) {}

Outage::~Outage() {
  if (alarm_.queue != nullptr) loop_->withdraw(alarm_);
}

void Outage::report(const Error& error) {
  if (error.offline || !error.io.has_value()) return;
  const rt::IoErrorCode code = error.io->code;
  if (code == rt::IoErrorCode::kFailed || code == rt::IoErrorCode::kReadOnly) begin(error);
}

std::unexpected<Error> Outage::sync_error(std::string_view path, rt::IoError cause) {
  auto failed = io_error("sync", path, cause);
  // Of these two there was none: the file or directory could not be opened for it.
  if (cause.code != rt::IoErrorCode::kNotFound && cause.code != rt::IoErrorCode::kTooManyFiles) {
    begin(failed.error());
  }
  return failed;
}

void Outage::begin(const Error& error) {
  State expected = State::kNone;
  if (!state_.compare_exchange_strong(expected, State::kBeginning)) return;
  cause_ = offline_error(path_, error);
  state_.store(State::kBegun);
  state_.notify_all();
  loop_->post(alarm_);
}

const Error* Outage::cause() const {
  const State state = state_.load(std::memory_order_acquire);
  if (state == State::kNone) return nullptr;
  if (state == State::kBeginning) state_.wait(State::kBeginning);
  return &cause_;
}

}  // namespace moldau::storage
