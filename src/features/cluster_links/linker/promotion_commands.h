// A broker's part of switchover, its check, its cancellation, and failover. They are only begun
// here; the manager of the links takes them to their end. Loop 0.
#pragma once

#include <string>
#include <vector>

#include "linker/home.h"
#include "linker/intent.h"
#include "links/switchover_check.h"
#include "wire/manage_link_request.h"

namespace moldau::linker {

// What a switchover has seen before it changes anything.
struct SwitchoverFindings {
  bool looked = false;  // at the source; that may fail only when there is nothing to fence
  std::vector<base::TopicName> topics;
  std::vector<links::Remark> obstacles;
  std::vector<links::Remark> left_out;
  std::vector<base::TopicName> read_back;
  links::EndsByTopic quiet;  // the ends of a source that cannot be fenced
  std::string id;            // for the topics that begin to drain

  // Why the switchover is refused; there is an obstacle.
  [[nodiscard]] std::string refusal() const;
};

rt::Task<Planned<SwitchoverFindings>> look_before_switchover(
    Home* home, const wire::ManageLinkRequest* request);

// The settings that order a new link to follow the promoted copies which its source shows now
// (links/succession.h). There are none if the source does not respond.
rt::Task<config::Values> look_for_copies(Home* home, const links::LinkSpec* link,
                                         client::ClusterOptions options);

// `findings` count for a switchover and its check only.
[[nodiscard]] Planned<Intent> plan_promotion(const metadata::Image& image,
                                             const wire::ManageLinkRequest& request,
                                             const SwitchoverFindings& findings);

}  // namespace moldau::linker
