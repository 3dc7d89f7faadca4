// Reads the parameters of a call, and words refusals.
#include "web/internal/call.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/text.h"
#include "base/utf8.h"

namespace moldau::web {
namespace {

std::unexpected<console::Response> not_in_range(std::string_view key, std::int64_t least,
                                                std::int64_t most) {
  if (most == kLargestNumber) {
    return refusal(400, least < -1
                            ? fmt::format("{} must be a whole number.", key)
                            : fmt::format("{} must be a whole number, {} or more.", key, least));
  }
  return refusal(400, fmt::format("{} must be a whole number from {} to {}.", key, least, most));
}

const json::value* member_of(const json::object& body, std::string_view key) {
  const json::value* member = body.if_contains(key);
  return member == nullptr || member->is_null() ? nullptr : member;
}

int status_of_code(wire::ErrorCode code) {
  using wire::ErrorCode;
  switch (code) {
    case ErrorCode::kTopicAuthorizationFailed:
    case ErrorCode::kGroupAuthorizationFailed:
    case ErrorCode::kClusterAuthorizationFailed:
    case ErrorCode::kTransactionalIdAuthorizationFailed:
      return 403;
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kGroupIdNotFound:
      return 404;
    case ErrorCode::kTopicAlreadyExists:
    case ErrorCode::kNonEmptyGroup:
    case ErrorCode::kUnknownMemberId:
      return 409;
    case ErrorCode::kThrottlingQuotaExceeded:
      return 429;
    default:
      return wire::is_retriable(code) ? 503 : 400;
  }
}

}  // namespace

bool Listing::matches(std::string_view name) const {
  return search.empty() || base::lower(name).contains(search);
}

std::optional<std::string> Call::text(std::string_view key) const {
  for (const auto& [given, value] : query) {
    if (given == key) return value;
  }
  return std::nullopt;
}

Refusable<std::optional<std::int64_t>> Call::number(std::string_view key, std::int64_t least,
                                                    std::int64_t most) const {
  const std::string digits = text(key).value_or("");
  if (digits.empty()) return std::optional<std::int64_t>();
  const auto value = base::parse_integer(digits, least, most);
  if (!value) return not_in_range(key, least, most);
  return value;
}

Refusable<std::string> Call::choice(std::string_view key,
                                    const std::vector<std::string_view>& words) const {
  std::string word = text(key).value_or(std::string(words.front()));
  if (std::ranges::find(words, word) != words.end()) return word;
  return refusal(400, fmt::format("{} must be one of: {}.", key, base::join(words)));
}

Refusable<bool> Call::flag(std::string_view key) const {
  return TRY(choice(key, {"false", "true"})) == "true";
}

Refusable<Page> Call::page() const {
  const std::int64_t offset = TRY(number("offset")).value_or(0);
  const std::int64_t limit = TRY(number("limit", 1, kPageItemsMax)).value_or(50);
  return Page{.offset = static_cast<std::size_t>(offset), .limit = static_cast<std::size_t>(limit)};
}

Refusable<Listing> Call::listing(const std::vector<std::string_view>& sorts) const {
  Listing listing;
  listing.page = TRY(page());
  listing.search = base::lower(text("search").value_or(""));
  listing.sort = TRY(choice("sort", sorts));
  listing.descending = TRY(choice("order", {"asc", "desc"})) == "desc";
  return listing;
}

Refusable<void> Call::only_members(const std::vector<std::string_view>& keys) const {
  for (const auto& member : body) {
    const std::string_view key = member.key();
    if (std::ranges::find(keys, key) != keys.end()) continue;
    return refusal(400, fmt::format("The body has the member \"{}\"; it may have: {}.",
                                    key.substr(0, 100), base::join(keys)));
  }
  return {};
}

Refusable<std::optional<std::string>> Call::member_text(std::string_view key) const {
  const json::value* member = member_of(body, key);
  if (member == nullptr) return std::optional<std::string>();
  if (!member->is_string()) return refusal(400, fmt::format("{} is a string.", key));
  return std::optional(std::string(member->get_string()));
}

Refusable<std::optional<std::int64_t>> Call::member_number(std::string_view key, std::int64_t least,
                                                           std::int64_t most) const {
  const json::value* member = member_of(body, key);
  if (member == nullptr) return std::optional<std::int64_t>();
  const std::int64_t* value = member->if_int64();
  if (value == nullptr || *value < least || *value > most) return not_in_range(key, least, most);
  return std::optional(*value);
}

Refusable<bool> Call::member_flag(std::string_view key) const {
  const json::value* member = member_of(body, key);
  if (member == nullptr) return false;
  if (!member->is_bool()) return refusal(400, fmt::format("{} must be true or false.", key));
  return member->get_bool();
}

Refusable<Call::Pairs> Call::member_pairs(std::string_view key) const {
  Pairs pairs;
  const json::value* member = member_of(body, key);
  if (member == nullptr) return pairs;
  const auto wrong = [key] {
    return refusal(400, fmt::format("{} must be an object whose values are strings.", key));
  };
  if (!member->is_object()) return wrong();
  for (const auto& pair : member->get_object()) {
    pairs.emplace_back(std::string(pair.key()), std::nullopt);
    if (pair.value().is_null()) continue;
    if (!pair.value().is_string()) return wrong();
    pairs.back().second = std::string(pair.value().get_string());
  }
  return pairs;
}

Refusable<void> Call::confirmed(std::string_view consequence) const {
  const auto in_body = TRY(member_text("confirm"));
  if (in_body == name || text("confirm") == name) return {};
  return refusal(
      428, fmt::format("{} To proceed, pass its name in the parameter confirm.", consequence));
}

std::unexpected<console::Response> refusal(const client::ClientError& error) {
  using client::ClientErrorKind;
  const int status = error.kind == ClientErrorKind::kBroker        ? status_of_code(error.code)
                     : error.kind == ClientErrorKind::kUsage       ? 400
                     : error.kind == ClientErrorKind::kUnsupported ? 501
                                                                   : 503;
  return refusal(status, error.message);
}

std::unexpected<console::Response> refusal(const std::string& what, wire::ErrorCode code) {
  const int status = status_of_code(code);
  if (status == 403) return refusal(status, "Your ACLs do not allow you to see " + what + ".");
  if (status == 404) return refusal(status, "The cluster does not have " + what + ".");
  return refusal(status, "The cluster cannot show " + what + ": " + wire::to_string(code) + ".");
}

std::string json_text(const json::object& document) {
  return base::with_valid_utf8(json::serialize(document));
}

json::value if_known(std::int64_t number) {
  return number < 0 ? json::value() : json::value(number);
}

json::array ids_document(const std::vector<base::BrokerId>& ids) {
  json::array document;
  for (const base::BrokerId id : ids) document.emplace_back(id.value());
  return document;
}

json::array texts_document(const std::vector<std::string>& texts) {
  json::array document;
  for (const std::string& text : texts) document.emplace_back(text);
  return document;
}

}  // namespace moldau::web
