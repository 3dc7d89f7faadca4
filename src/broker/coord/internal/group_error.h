// Why a heartbeat is refused, and the checks that the kinds of group with heartbeats share. Pure;
// any loop.
#pragma once

#include <algorithm>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "wire/error_code.h"

namespace moldau::coord {

struct GroupError {
  wire::ErrorCode code = wire::ErrorCode::kNone;
  std::string message;
};
template <class T>
using OrGroupError = std::expected<T, GroupError>;

[[nodiscard]] inline std::unexpected<GroupError> group_error(wire::ErrorCode code,
                                                             std::string message) {
  return std::unexpected(GroupError{.code = code, .message = std::move(message)});
}

[[nodiscard]] inline bool is_blank(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

// The member that a request's ids name, which must exist.
template <class Group>
[[nodiscard]] auto known_member(const Group& group, const base::GroupId& group_id,
                                const std::string& id, const std::optional<std::string>& instance)
    -> OrGroupError<decltype(group.find(id))> {
  if (instance) {
    const std::string* holder = group.static_member(*instance);
    if (holder == nullptr) {
      return group_error(wire::ErrorCode::kUnknownMemberId,
                         "Instance id " + *instance + " is unknown.");
    }
    if (*holder != id) {
      return group_error(wire::ErrorCode::kFencedInstanceId,
                         "Static member " + id + " with instance id " + *instance +
                             " was fenced by member " + *holder + ".");
    }
  }
  if (const auto* member = group.find(id)) return member;
  return group_error(wire::ErrorCode::kUnknownMemberId,
                     "Member " + id + " is not a member of group " + group_id.value() + ".");
}

// The member may come from the cluster that wrote its topics before a promotion. With this error it
// joins again, while Kafka's GROUP_ID_NOT_FOUND ends a client.
[[nodiscard]] inline std::unexpected<GroupError> member_without_group(const std::string& member,
                                                                      const std::string& group) {
  return group_error(wire::ErrorCode::kUnknownMemberId,
                     "Member " + member + " is not a member of group " + group + ".");
}

}  // namespace moldau::coord
