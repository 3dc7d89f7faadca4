// LinkPolicy is the interface through which the controller consults the cluster linking feature.
// The controller stores the settings of links and of linked topics, but only the feature knows what
// they mean. The methods of this base class do nothing. A policy has no state, and may be called on
// any thread.
#pragma once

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

  // Is called before the controller decides on a request to change a cluster link. It adds to
  // `change` the further changes that follow from the request, or returns an error to reject it.
  [[nodiscard]] virtual std::optional<metadata::TopicError> complete(
      const metadata::Image& /*image*/, wire::ChangeLinksRequest::Change& /*change*/) const {
    return std::nullopt;
  }
  // Returns the ConfigRecords that the link feature wants stored together with `records`, which
  // delete topics, change a link, or set a cleanup policy. `image` does not have them yet.
  [[nodiscard]] virtual Notes notes_for(const metadata::Image& /*image*/,
                                        const config::Layers& /*layers*/,
                                        std::span<const metadata::Record> /*records*/) const {
    return {};
  }
  // Adds link settings to those of a new fork, a topic that starts with the records of `source`.
  virtual void note_fork(const metadata::Image& /*image*/, const base::TopicId& /*source*/,
                         config::Values& /*fork*/) const {}
  // Returns the lowest leader epoch that a new partition of a topic with these settings may have.
  [[nodiscard]] virtual base::LeaderEpoch first_epoch(const config::Values& /*topic*/) const {
    return base::LeaderEpoch(0);
  }
  // Returns whether the setting must be stored even if the metadata exceeds moldau.metadata.bytes.
  [[nodiscard]] virtual bool must_fit(const wire::ConfigRecord& /*setting*/) const { return false; }
  // Returns whether the setting only records a link's progress. No operator has changed such a
  // setting, so the controller's log and the audit trail leave it out.
  [[nodiscard]] virtual bool is_progress(const metadata::Image& /*before*/,
                                         const wire::ConfigRecord& /*setting*/) const {
    return false;
  }
};

inline const LinkPolicy kNoLinks;

}  // namespace moldau::controller
