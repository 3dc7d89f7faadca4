// A Call is one question to the API: its parameters, and a Kafka client that speaks as its caller.
// A stream of events asks the same Call again and again, so a view may keep something in it. Loop
// 0.
#pragma once

#include <any>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "base/result.h"
#include "client/cluster.h"
#include "http/route.h"
#include "rt/sync.h"
#include "rt/turns.h"

namespace moldau::web {

namespace json = boost::json;
using console::Refusable;
using console::refusal;
using Reply = Refusable<json::object>;

inline constexpr std::int64_t kPageItemsMax = 1000;
inline constexpr std::int64_t kLargestNumber = std::int64_t{1} << 62;
inline constexpr base::Duration kShortestPause = std::chrono::seconds(2);

struct Page {
  std::size_t offset = 0;
  std::size_t limit = 0;

  // {"total", "offset", "items"}, with `document` of each item on the page.
  template <class Item, class Document>
  [[nodiscard]] json::object of(const std::vector<Item>& all, const Document& document) const {
    json::array items;
    for (std::size_t i = offset; i < all.size() && i - offset < limit; ++i) {
      items.push_back(document(all[i]));
    }
    return {{"total", all.size()}, {"offset", offset}, {"items", std::move(items)}};
  }
};

// What a list is asked for.
struct Listing {
  Page page;
  std::string search;  // in lower case
  std::string sort;
  bool descending = false;

  [[nodiscard]] bool matches(std::string_view name) const;
};

struct Call {
  client::Cluster* cluster = nullptr;
  broker::Admin* admin = nullptr;
  rt::Turns* scans = nullptr;  // of the node
  std::string name;            // of what the path names
  std::vector<console::HttpHeader> query;
  json::object body;
  bool confidential = false;  // it came over TLS, or from this machine
  std::any kept;
  // Until a stream asks again.
  base::Duration pause = kShortestPause;

  [[nodiscard]] rt::Loop& loop() const { return cluster->loop(); }
  // A thing costs a look some microseconds. With a millisecond of rest for each, an open page takes
  // about a hundredth of a core on a cluster of any size.
  void pace_by(std::size_t things) { pause = kShortestPause + std::chrono::milliseconds(things); }
  template <class T>
  [[nodiscard]] T& keep() {
    if (!kept.has_value()) kept.emplace<T>();
    return *std::any_cast<T>(&kept);
  }

  // Of the query.
  [[nodiscard]] std::optional<std::string> text(std::string_view key) const;
  [[nodiscard]] Refusable<std::optional<std::int64_t>> number(
      std::string_view key, std::int64_t least = 0, std::int64_t most = kLargestNumber) const;
  // The first word when it is not given.
  [[nodiscard]] Refusable<std::string> choice(std::string_view key,
                                              const std::vector<std::string_view>& words) const;
  [[nodiscard]] Refusable<bool> flag(std::string_view key) const;
  [[nodiscard]] Refusable<Page> page() const;
  [[nodiscard]] Refusable<Listing> listing(const std::vector<std::string_view>& sorts) const;

  // Of the body; null counts as missing. A misspelt member must not pass for a missing one.
  [[nodiscard]] Refusable<void> only_members(const std::vector<std::string_view>& keys) const;
  [[nodiscard]] Refusable<std::optional<std::string>> member_text(std::string_view key) const;
  [[nodiscard]] Refusable<std::optional<std::int64_t>> member_number(std::string_view key,
                                                                     std::int64_t least,
                                                                     std::int64_t most) const;
  [[nodiscard]] Refusable<bool> member_flag(std::string_view key) const;
  // An object of texts and nulls.
  using Pairs = std::vector<std::pair<std::string, std::optional<std::string>>>;
  [[nodiscard]] Refusable<Pairs> member_pairs(std::string_view key) const;
  // What destroys data needs `confirm`, with the name of the thing.
  [[nodiscard]] Refusable<void> confirmed(std::string_view consequence) const;
};

// With the HTTP status that fits the error.
[[nodiscard]] std::unexpected<console::Response> refusal(const client::ClientError& error);
[[nodiscard]] std::unexpected<console::Response> refusal(const std::string& what,
                                                         wire::ErrorCode code);
template <class T>
[[nodiscard]] Refusable<T> refusable(client::ClientResult<T> result) {
  if (!result) return refusal(result.error());
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

// Names that clients choose may hold any byte: what is not UTF-8 becomes U+FFFD.
[[nodiscard]] std::string json_text(const json::object& document);
// Null for what is negative, which stands for unknown.
[[nodiscard]] json::value if_known(std::int64_t number);
[[nodiscard]] json::array ids_document(const std::vector<base::BrokerId>& ids);
[[nodiscard]] json::array texts_document(const std::vector<std::string>& texts);

}  // namespace moldau::web
