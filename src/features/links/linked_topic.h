// A topic as links see it, here or at a source, and the changes that they ask the controller for.
// Values; any loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/link_settings.h"
#include "metadata/image.h"
#include "wire/change_links_request.h"
#include "wire/report_links_response.h"

namespace moldau::links {

using Change = wire::ChangeLinksRequest::Change;
using Offsets = std::vector<base::Offset>;
using PartitionReport = wire::ReportLinksResponse::Partition;
using PullReport = wire::ReportLinksResponse::Pull;
using LinkNote = wire::ReportLinksResponse::LinkNote;
using TopicNote = wire::ReportLinksResponse::TopicNote;

// In the place of a link's name: a side topic copies from its own cluster.
inline constexpr std::string_view kOwnCluster = "(this cluster)";

// Only a fork has it.
inline constexpr std::string_view kForkEpochKey = "moldau.fork.epoch";

// How far a merging link has read its peer's topic. Every record below is committed here, or has
// lost against one that is.
struct Peer {
  std::string link;
  std::string cluster_id;
  base::TopicId topic_id;
  Offsets checkpoint;

  [[nodiscard]] std::string key() const { return std::string(config::kLinkPeerPrefix) + link; }
  [[nodiscard]] std::string value() const;
};

[[nodiscard]] std::vector<Peer> peers_of(const config::Values& settings);

// Who has fenced a topic: a mirror, in the step of its switchover.
struct Fence {
  std::string cluster_id;
  base::TopicId copy_id;
  std::int64_t attempt = 0;

  [[nodiscard]] std::string value() const;
  [[nodiscard]] static Fence of(const config::Values& settings);

  friend bool operator==(const Fence&, const Fence&) = default;
};

// 0 beyond the end of the list.
[[nodiscard]] base::Offset offset_at(const Offsets& offsets, std::size_t partition);
// Zero for a text that is not an id.
[[nodiscard]] base::TopicId topic_id_of(std::string_view text);

// Valid as long as its image.
class LocalTopic {
 public:
  LocalTopic(const metadata::Image& image [[clang::lifetimebound]],
             const metadata::Topic& topic [[clang::lifetimebound]]);
  [[nodiscard]] static std::optional<LocalTopic> find(const metadata::Image& image
                                                      [[clang::lifetimebound]],
                                                      std::string_view name);

  [[nodiscard]] const metadata::Topic& topic() const { return *topic_; }
  [[nodiscard]] const base::TopicId& id() const { return topic_->id; }
  [[nodiscard]] const std::string& name() const { return topic_->name.value(); }
  [[nodiscard]] std::size_t partitions() const { return topic_->partitions.size(); }
  [[nodiscard]] const config::Values& settings() const { return *settings_; }
  [[nodiscard]] std::string_view get(std::string_view key) const;
  [[nodiscard]] config::LinkState state() const { return link_.state; }
  [[nodiscard]] std::int64_t step() const { return link_.step; }
  [[nodiscard]] bool merged() const { return link_.merged; }
  [[nodiscard]] std::string_view link() const { return get(config::kLinkNameKey); }
  // The id of the last term of its lineage.
  [[nodiscard]] std::string term() const;
  [[nodiscard]] std::optional<Peer> peer(std::string_view link) const;

  // Changes nothing yet, and holds only while the topic is in this step.
  [[nodiscard]] Change change() const;
  // The same, and it begins the next step.
  [[nodiscard]] Change step_to(config::LinkState state) const;

 private:
  const metadata::Topic* topic_;
  const config::Values* settings_;
  config::TopicLink link_;
};

// The topics that have something of a link among their settings, by name.
[[nodiscard]] std::vector<LocalTopic> linked_topics(const metadata::Image& image
                                                    [[clang::lifetimebound]]);

// A topic takes its source's rule even when its replicas lie outside of it, and then gets no more
// records. This is the sentence that says so; empty when all replicas are inside.
[[nodiscard]] std::string replica_abroad(const metadata::Image& image, const LocalTopic& topic);

// Nothing removes the key.
void set(Change& change, std::string_view key, std::optional<std::string_view> value);
// Sets the key unless `settings` have that value already. An empty value removes it.
void update(Change& change, const config::Values& settings, std::string_view key,
            std::string_view value);

// What the brokers have said of the partitions that they lead.
class Reports {
 public:
  void add(wire::ReportLinksResponse response);

  // Null unless it comes from a leader that is no older than the image's, in the topic's step.
  [[nodiscard]] const PartitionReport* of(const LocalTopic& topic, std::size_t partition) const;
  // By partition; empty unless all are there.
  [[nodiscard]] std::vector<const PartitionReport*> all_of(const LocalTopic& topic) const;
  // Whether some leader has not heard of the topic's step yet.
  [[nodiscard]] bool lag_behind(const LocalTopic& topic) const;
  [[nodiscard]] const LinkNote* note_of(std::string_view link, std::string_view id) const;

 private:
  std::map<base::TopicIdPartition, PartitionReport> partitions_;
  std::vector<LinkNote> notes_;
};

[[nodiscard]] const PullReport* pull_of(const PartitionReport* report, std::string_view link);

}  // namespace moldau::links
