// A view of a topic's link state in the cluster metadata, the changes of that state that links ask
// the controller for, and the partition leaders' reports. These are plain values, usable on any
// loop.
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

// This topic setting exists only in a fork, which is a topic that was created with another topic's
// records. It holds the fork's first own leader epoch.
inline constexpr std::string_view kForkEpochKey = "moldau.fork.epoch";

// A topic of this cluster, with its link state. The view is valid as long as its metadata image,
// and must stay on one loop. It is cheap to create, because only stored() parses the whole state.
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
  // Returns the topic's link state, which the first call parses. A caller that acts on the state
  // must first check unreadable_problem(), since a damaged field has its default value.
  [[nodiscard]] const TopicState& stored() const [[clang::lifetimebound]];
  [[nodiscard]] config::LinkState state() const { return link_.state; }
  [[nodiscard]] std::int64_t step() const { return link_.step; }
  [[nodiscard]] bool merged() const { return link_.merged; }
  [[nodiscard]] std::string_view link() const { return link_of(*settings_); }
  // Returns the id of the source topic that this topic mirrors, or the zero id if there is none.
  [[nodiscard]] base::TopicId source_id() const {
    return source_of(*settings_).value_or(base::TopicId());
  }
  [[nodiscard]] bool has_source(const base::TopicId& id) const {
    return source_of(*settings_) == id;
  }
  // Returns the id of the topic's current Term (promotion_history.h), the period in which one
  // cluster writes it.
  [[nodiscard]] std::string term() const;
  [[nodiscard]] std::optional<Peer> peer(std::string_view link) const;

  // Returns an empty change of this topic. The controller applies it only if the topic's step
  // (TopicState::step) is still the current one.
  [[nodiscard]] Change change() const;
  // Returns a copy of the topic's state with the given phase, and with TopicState::step increased.
  [[nodiscard]] TopicState next_step(Phase phase) const;
  // Adds to `change` the settings in which `next` differs from stored().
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

// Returns the topics that have any moldau.link.* setting, sorted by name.
[[nodiscard]] std::vector<LocalTopic> linked_topics(const metadata::Image& image
                                                    [[clang::lifetimebound]]);

// Returns an error message if a replica of the topic is in a region that the topic's residency rule
// forbids, and otherwise an empty string. That can happen because a topic adopts its source's rule
// regardless of where its own replicas are. The topic then gets no more records.
[[nodiscard]] std::string residency_violation(const metadata::Image& image,
                                              const LocalTopic& topic);

// The brokers' ReportLinks responses, which describe the partitions that each broker leads.
class Reports {
 public:
  void add(wire::ReportLinksResponse response);

  // Returns the leader's report on the partition. Returns null if there is none, if its leader
  // epoch is below the one in the metadata, or if it was made under another TopicState::step.
  [[nodiscard]] const PartitionReport* of(const LocalTopic& topic, std::size_t partition) const;
  // Returns the reports of all partitions, in order, or an empty list if of() is null for any.
  [[nodiscard]] std::vector<const PartitionReport*> all_of(const LocalTopic& topic) const;
  // Reports whether some partition leader has not yet seen the topic's current TopicState::step.
  [[nodiscard]] bool lag_behind(const LocalTopic& topic) const;
  [[nodiscard]] const LinkNote* note_of(std::string_view link, std::string_view id) const;

 private:
  std::map<base::TopicIdPartition, PartitionReport> partitions_;
  std::vector<LinkNote> notes_;
};

// Returns the part of the report that describes the link's fetching. Returns null if there is no
// such part, or if `report` is null.
[[nodiscard]] const PullReport* pull_of(const PartitionReport* report, std::string_view link);

}  // namespace moldau::links
