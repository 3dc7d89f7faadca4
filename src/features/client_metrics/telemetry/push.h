// Decides whether a PushTelemetry request is accepted, and decompresses it. Pure; any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>

#include "base/bytes.h"
#include "telemetry/subscriptions.h"
#include "wire/error_code.h"
#include "wire/push_telemetry_request.h"

namespace moldau::telemetry {

struct PushConditions {
  std::size_t bytes_max = 0;  // the size limit, both before and after decompression
  // The time since the client's last accepted push, if any.
  std::optional<base::Duration> since_last;
  bool terminated = false;  // the last accepted push had the terminating flag
};

// Returns the push's metrics as OTLP bytes in a buffer of their own, or the error code for the
// response. The content of the metrics is not checked.
[[nodiscard]] std::expected<base::SharedBytes, wire::ErrorCode> open_push(
    const wire::PushTelemetryRequest& push, const Terms& terms, const PushConditions& conditions);

}  // namespace moldau::telemetry
