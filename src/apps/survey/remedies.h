// The fixes that depend on more than their finding: where a setting is stored, whether a broker can
// be removed, and whether the command deletes records. Pure.
#pragma once

#include <string>
#include <string_view>

#include "config/broker_config.h"
#include "survey/check_facts.h"

namespace moldau::survey {

// Operators paste a fix, so the loss comes first and the command last.
[[nodiscard]] std::string deleting_fix(std::string_view loss, std::string_view fix,
                                       std::string_view sparing = "retention.ms=-1");

inline constexpr const char* kWeekOfRetention = "log.retention.ms=604800000";
inline constexpr const char* kLossAfterWeek =
    "this deletes the records older than 7 days from every topic that inherits its retention";

// Changes "key=value" at the level that sets it, for the brokers whose topic defaults are faulty.
[[nodiscard]] std::string inherited_setting_fix(const CheckFacts& facts, const std::string& setting,
                                                bool (*faulty)(const config::TopicConfig&));

// Gives all brokers one value of the key.
[[nodiscard]] std::string same_value_fix(const CheckFacts& facts, const std::string& key);

// Offers `cluster remove` only where the command can succeed.
[[nodiscard]] std::string fenced_broker_fix(const CheckFacts& facts, base::BrokerId broker);

}  // namespace moldau::survey
