// A topic as links see it, here or at a source, and the changes that they ask the controller for.
// Values; any loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/link_settings.h"
#include "link_state/topic_state.h"
#include "metadata/image.h"
#include "wire/report_links_response.h"

namespace moldau::links {

using PartitionReport = wire::ReportLinksResponse::Partition;
using PullReport = wire::ReportLinksResponse::Pull;
using LinkNote = wire::ReportLinksResponse::LinkNote;
using TopicNote = wire::ReportLinksResponse::TopicNote;

// Only a fork has it.
inline constexpr std::string_view kForkEpochKey = "moldau.fork.epoch";

// Valid as long as its image, and for one loop. It is cheap until stored() is called.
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
  // Those who act on it ask unreadable_problem() first.
  [[nodiscard]] const TopicState& stored() const [[clang::lifetimebound]];
  [[nodiscard]] config::LinkState state() const { return link_.state; }
  [[nodiscard]] std::int64_t step() const { return link_.step; }
  [[nodiscard]] bool merged() const { return link_.merged; }
  [[nodiscard]] std::string_view link() const { return link_of(*settings_); }
  // Zero when it has none.
  [[nodiscard]] base::TopicId source_id() const {
    return source_of(*settings_).value_or(base::TopicId());
  }
  [[nodiscard]] bool has_source(const base::TopicId& id) const {
    return source_of(*settings_) == id;
  }
  // The id of the last term of its lineage.
  [[nodiscard]] std::string term() const;
  [[nodiscard]] std::optional<Peer> peer(std::string_view link) const;

  // Changes nothing yet, and holds only while the topic is in this step.
  [[nodiscard]] Change change() const;
  // Its state in the next step.
  [[nodiscard]] TopicState next_step(Phase phase) const;
  // Adds to a change what `next` has other than stored().
  void write(Change& change, const TopicState& next) const;
  [[nodiscard]] Change change_to(const TopicState& next) const;
  [[nodiscard]] Change step_to(Phase phase) const;

 private:
  const metadata::Image* image_;
  const metadata::Topic* topic_;
  const config::Values* settings_;
  config::TopicLink link_;
  mutable std::shared_ptr<const TopicState> stored_;
};

// The topics that have something of a link among their settings, by name.
[[nodiscard]] std::vector<LocalTopic> linked_topics(const metadata::Image& image
                                                    [[clang::lifetimebound]]);

// A topic takes its source's rule even when its replicas lie outside of it, and then gets no more
// records. This is the sentence that says so; empty when all replicas are inside.
[[nodiscard]] std::string replica_abroad(const metadata::Image& image, const LocalTopic& topic);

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
