#include "apis/admin/log_level.h"

#include <utility>

#include "apis/broker_services.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

using base::LogLevel;

constexpr LogLevel kLevels[] = {LogLevel::kTrace, LogLevel::kDebug, LogLevel::kInfo,
                                LogLevel::kWarn, LogLevel::kError};
// Kafka's order, without FATAL: nothing here is logged above ERROR.
constexpr std::string_view kLevelNames = "DEBUG, ERROR, INFO, TRACE, WARN";

enum class LoggerOperation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

std::optional<LogLevel> level_of(std::string_view name) {
  for (const LogLevel level : kLevels) {
    if (to_string(level) == name) return level;
  }
  return std::nullopt;
}

ConfigRefusal not_allowed(std::string what) {
  return {.code = wire::ErrorCode::kInvalidRequest, .message = std::move(what)};
}
ConfigRefusal not_valid(std::string what) {
  return {.code = wire::ErrorCode::kInvalidConfig, .message = std::move(what)};
}

std::optional<ConfigRefusal> check_logger(const LoggerChange& change) {
  for (const auto& config : change.configs) {
    const auto operation = static_cast<LoggerOperation>(config.config_operation);
    if (operation == LoggerOperation::kAppend || operation == LoggerOperation::kSubtract) {
      return not_allowed(
          std::string(operation == LoggerOperation::kAppend ? "APPEND" : "SUBTRACT") +
          " operation is not allowed for the BROKER_LOGGER resource");
    }
    if (operation != LoggerOperation::kSet && operation != LoggerOperation::kDelete) {
      return not_allowed("Unknown operation type " + std::to_string(config.config_operation) +
                         " is not allowed for the BROKER_LOGGER resource");
    }
    if (config.name != kRootLogger) {
      return not_valid("Logger " + config.name + " does not exist!");
    }
    if (operation == LoggerOperation::kDelete) {
      return not_allowed("Removing the log level of the root logger is not allowed");
    }
    const std::string level = config.value.value_or("");
    if (!level_of(level)) {
      return not_valid("Cannot set the log level of root to " + level +
                       " as it is not a supported log level. Valid log levels are " +
                       std::string(kLevelNames));
    }
  }
  return std::nullopt;
}

rt::Task<> set_level_here(rt::Loop& loop, LogLevel level) {
  loop.log().set_level(level);
  co_return;
}

}  // namespace

std::string log_level_name(const ApiContext& shard) {
  return std::string(to_string(shard.loop().log().level()));
}

rt::Task<std::optional<ConfigRefusal>> alter_log_level(ApiContext& shard, LoggerChange change,
                                                       bool validate_only) {
  const auto node = parse_node_name(change.resource_name);
  if (!node) {
    co_return not_allowed("Node id must be an integer, but it is: " + change.resource_name);
  }
  if (*node != shard.node_id()) {
    co_return not_allowed("Unexpected node id. Expected " +
                          std::to_string(shard.node_id().value()) + ", but received " +
                          std::to_string(node->value()));
  }
  if (auto refused = check_logger(change)) co_return refused;
  if (validate_only || change.configs.empty()) co_return std::nullopt;
  const LogLevel level = *level_of(*change.configs.front().value);
  for (rt::Loop* loop : shard.broker().loops()) {
    co_await rt::call(shard.loop(), *loop, set_level_here(*loop, level));
  }
  LOG_WARN(shard.loop().log(), "server",
           "the log level is {log_level} until the next start or change", to_string(level));
  co_return std::nullopt;
}

}  // namespace moldau::broker
