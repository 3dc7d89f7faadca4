// WriterStates caches what producers' requests need to know about linked topics, such as whether a
// topic is moving to another cluster (links::WriterState). The cache is cleared whenever any
// setting in the metadata changes. It is used on one event loop.
#pragma once

#include <map>
#include <optional>

#include "links/producer_view.h"
#include "metadata/image.h"

namespace moldau::linker {

class WriterStates {
 public:
  [[nodiscard]] links::WriterState of(const metadata::Image& image, const base::TopicName& name) {
    if (!links::has_state(image.configs(metadata::ResourceType::kTopic, name.view()))) return {};
    follow(image);
    if (const auto known = states_.find(name); known != states_.end()) return known->second;
    const auto topic = links::LocalTopic::find(image, name.view());
    return topic ? states_[name] = links::WriterState(*topic) : links::WriterState();
  }

  [[nodiscard]] bool may_inherit_producers(const metadata::Image& image) {
    follow(image);
    if (!may_inherit_) may_inherit_ = links::may_inherit_producers(image);
    return *may_inherit_;
  }

  // Returns the last period in which another cluster wrote topics of this one, until a switchover
  // brought them back. Returns nullopt if there was none.
  [[nodiscard]] const std::optional<links::RemoteWriterPeriod>& time_away(
      const metadata::Image& image) {
    follow(image);
    if (!away_) away_.emplace(links::last_remote_writer_period(image));
    return *away_;
  }

 private:
  void follow(const metadata::Image& image) {
    if (seen_.same_as(image.configs())) return;
    seen_ = image.configs();
    states_.clear();
    may_inherit_.reset();
    away_.reset();
  }

  metadata::Image::Configs seen_;
  std::map<base::TopicName, links::WriterState> states_;
  std::optional<bool> may_inherit_;
  std::optional<std::optional<links::RemoteWriterPeriod>> away_;
};

}  // namespace moldau::linker
