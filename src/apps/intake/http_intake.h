// The routes that write records: POST /v1/topics/{topic}/records and POST /v1/logs. A body is read
// and checked whole before its first record is sent, and the response waits until all are durable.
// Loop 0.
#pragma once

#include "config/intake_settings.h"
#include "intake/counters.h"
#include "metrics/console.h"

namespace moldau::intake {

// The settings and the counters outlive the console's stop. `request_bytes_max` is that of the
// console's HttpLimits.
void add_routes(console::Console& console, rt::Loop& loop, const config::IntakeSettings& settings,
                Counters& counters, std::size_t request_bytes_max);

}  // namespace moldau::intake
