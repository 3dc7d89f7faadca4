// Finds what would end a node's start before it opens its data and its ports, by the code that the
// start runs. It reads the files that the settings name, and writes nothing. One loop.
#pragma once

#include <expected>
#include <string>

#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::broker {

// The error is the first reason, as the start would log it.
[[nodiscard]] rt::Task<std::expected<void, std::string>> check_start(
    rt::Loop* loop, const config::BrokerConfig* config);

}  // namespace moldau::broker
