// How requests other than Produce and Fetch are cut into a part for each node, and how the
// responses are put together again. Plain functions without a wait; the Router sends the parts. The
// loop of the connection.
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "apis/api.h"
#include "gateway/internal/frames.h"
#include "gateway/internal/places.h"

namespace moldau::broker::gateway {

// A request on its way to be cut.
struct Cutting {
  ApiContext* shard;
  const Request* request;
  Places places;
  base::BrokerId intended;  // the node that the client meant to reach; negative when not known
  bool adds_up_sizes;       // the client asks each real broker for sizes, and adds them up
};

struct Part {
  base::BrokerId node;
  std::optional<base::ByteChain> frame;  // nothing: it could not be encoded
};

struct PartResponse {
  base::BrokerId node;
  base::SharedBytes frame;
};

// Nothing when a response cannot be read.
using Merge = std::optional<Answer> (*)(const Cutting& cutting,
                                        std::span<const PartResponse> responses);

struct Split {
  std::optional<Answer> refusal{};  // then there are no parts
  std::vector<Part> parts{};
  Merge merge = nullptr;  // null: one part, whose response is the client's
};

using Splitter = Split (*)(const Cutting& cutting);

// Null for an API that is not routed in that way.
[[nodiscard]] Splitter leader_splitter(wire::ApiKey key);
[[nodiscard]] Splitter group_splitter(wire::ApiKey key);
[[nodiscard]] Splitter transaction_splitter(wire::ApiKey key);
[[nodiscard]] Splitter named_node_splitter(wire::ApiKey key);
[[nodiscard]] Splitter all_nodes_splitter(wire::ApiKey key);

// The request as it came, for one node.
[[nodiscard]] Split whole_for(const Cutting& cutting, base::BrokerId node);
// Closes the connection of a client that sent what only nodes send.
[[nodiscard]] Answer refuse_of_nodes(ApiContext& shard, const RequestContext& context);

// Decides for each item of a request whether a part leaves it out. Without a node it keeps all
// items, and only notes their nodes.
class Sieve {
 public:
  explicit Sieve(const Places& places, std::optional<base::BrokerId> only = std::nullopt)
      : places_(&places), only_(only) {}

  [[nodiscard]] bool drops(base::BrokerId node);
  [[nodiscard]] const Places& places() const { return *places_; }
  [[nodiscard]] const std::vector<base::BrokerId>& nodes() const { return nodes_; }

 private:
  const Places* places_;
  std::optional<base::BrokerId> only_;
  std::vector<base::BrokerId> nodes_;
};

// `sift` removes from a message what the sieve drops.
template <class Message>
Split split_by(const Cutting& cutting, void (*sift)(Message&, Sieve&), Merge merge) {
  Message message;
  if (auto refused = read_body(*cutting.shard, *cutting.request, message)) {
    return {.refusal = std::move(refused)};
  }
  Sieve all(cutting.places);
  sift(message, all);
  if (all.nodes().empty()) return whole_for(cutting, cutting.places.entry());
  if (all.nodes().size() == 1) return whole_for(cutting, all.nodes().front());
  Split split{.merge = merge};
  for (const base::BrokerId node : all.nodes()) {
    Message part = message;
    Sieve only(cutting.places, node);
    sift(part, only);
    split.parts.push_back({.node = node, .frame = frame_of(*cutting.request, part)});
  }
  return split;
}

// A Merge. `kAdd` moves what one node has responded into the whole response.
template <class Response, void (*kAdd)(Response& whole, Response& part, base::BrokerId node),
          void (*kFinish)(Response& whole, std::size_t parts) = nullptr>
std::optional<Answer> merge_by(const Cutting& cutting, std::span<const PartResponse> responses) {
  const RequestContext& context = cutting.request->context;
  Response whole;
  base::Milliseconds32 throttle(0);
  for (const PartResponse& response : responses) {
    Response part;
    if (!read_response(context, response.frame, part)) return std::nullopt;
    if constexpr (requires { part.throttle_time_ms; }) {
      throttle = std::max(throttle, part.throttle_time_ms);
    }
    kAdd(whole, part, response.node);
  }
  if constexpr (kFinish != nullptr) kFinish(whole, responses.size());
  return throttled_answer(*cutting.shard, context, whole, throttle);
}

template <class Item>
void move_items(std::vector<Item>& into, std::vector<Item>& from) {
  for (Item& item : from) into.push_back(std::move(item));
}

template <class Response, auto kItems>
void add_items(Response& whole, Response& part, base::BrokerId /*node*/) {
  move_items(whole.*kItems, part.*kItems);
}
// The Merge of responses that are one list.
template <class Response, auto kItems>
inline constexpr Merge kMergeLists = &merge_by<Response, &add_items<Response, kItems>>;

// Each topic appears once: some clients take a second entry for an error of the broker.
template <class Topic, class Name>
void move_topics(std::vector<Topic>& into, std::vector<Topic>& from, Name Topic::* name) {
  std::map<Name, std::size_t> places;
  for (std::size_t i = 0; i < into.size(); ++i) places.try_emplace(into[i].*name, i);
  for (Topic& topic : from) {
    const auto [place, is_new] = places.try_emplace(topic.*name, into.size());
    if (is_new) {
      into.push_back(std::move(topic));
    } else {
      move_items(into[place->second].partitions, topic.partitions);
    }
  }
}

}  // namespace moldau::broker::gateway
