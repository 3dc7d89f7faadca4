// What the controller asks of the feature that links clusters. The controller stores the settings
// of links and of linked topics, and only the feature knows what they mean. This base class adds
// nothing. Without state; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "metadata/record.h"
#include "metadata/topic_rule.h"
#include "wire/change_links_request.h"

namespace moldau::controller {

class LinkPolicy {
 public:
  using Notes = std::vector<wire::ConfigRecord>;

  virtual ~LinkPolicy() = default;

  // Before a change is decided: adds what follows from it, or refuses it.
  [[nodiscard]] virtual std::optional<metadata::TopicError> complete(
      const metadata::Image& /*image*/, wire::ChangeLinksRequest::Change& /*change*/) const {
    return std::nullopt;
  }
  // The settings to store together with records that delete topics or set their cleanup.policy.
  // The image does not have the records yet.
  [[nodiscard]] virtual Notes notes_for(const metadata::Image& /*image*/,
                                        const config::Layers& /*layers*/,
                                        std::span<const metadata::Record> /*records*/) const {
    return {};
  }
  // Removes the settings that need a higher moldau.version.
  [[nodiscard]] virtual Notes removals_for_level(const metadata::Image& /*image*/,
                                                 std::int16_t /*level*/) const {
    return {};
  }
  // Adds to the settings of a new fork.
  virtual void note_fork(const metadata::Image& /*image*/, const base::TopicId& /*source*/,
                         config::Values& /*fork*/) const {}
  // The least leader epoch of a new partition of a topic with these settings.
  [[nodiscard]] virtual base::LeaderEpoch first_epoch(const config::Values& /*topic*/) const {
    return base::LeaderEpoch(0);
  }
  // Whether the setting is stored even beyond moldau.metadata.bytes.
  [[nodiscard]] virtual bool must_fit(const wire::ConfigRecord& /*setting*/) const { return false; }
  // Whether the log and the audit trail leave the setting out, as no operator has changed it.
  [[nodiscard]] virtual bool is_progress(const metadata::Image& /*before*/,
                                         const wire::ConfigRecord& /*setting*/) const {
    return false;
  }
};

inline const LinkPolicy kNoLinks;

}  // namespace moldau::controller
