// A broker's part in the commands that promote mirror topics: switchover (with its dry run and its
// cancellation) and failover. A promotion is only started here; the broker that manages the links
// completes it. The code runs on event loop 0.
#pragma once

#include <string>
#include <vector>

#include "linker/failover_groups.h"
#include "linker/intent.h"
#include "linker/local_cluster.h"
#include "links/switchover_check.h"
#include "wire/manage_link_request.h"

namespace moldau::linker {

// The results of the checks that a switchover runs before it changes anything.
struct SwitchoverFindings {
  // True if the source cluster was checked. The command goes on without that check only if no topic
  // at the source still has to be fenced, that is, made to reject writes.
  bool looked = false;
  // True if the switchover of some topic has yet to begin.
  bool fences = false;
  // The mirror topics that the command covers.
  std::vector<base::TopicName> topics;
  // The reasons why topics cannot be switched over. Any entry makes the switchover fail.
  std::vector<links::Remark> obstacles;
  // The source's topics that the switchover would leave behind, each with the reason.
  std::vector<links::Remark> left_out;
  // What the switchover would wait for. Only its dry run looks for that.
  std::vector<links::Remark> waits;
  // The mirrors that it leaves out, because the source has deleted their topics.
  std::vector<base::TopicName> deleted;
  // The mirrors that keep records which the source has deleted.
  std::vector<base::TopicName> untrimmed;
  // Why mirrors may lack records that matter. It covers the skipped ranges of those in `judged`.
  std::vector<links::Remark> doubts;
  std::vector<base::TopicName> judged;
  // The description of the link after the checks.
  wire::DescribeLinksResponse::Link told;
  // The topics whose logs were read completely from disk to look for damage (read_back.h).
  std::vector<base::TopicName> read_back;
  // For a source that cannot be made to reject writes (Apache Kafka), the end offsets of its
  // topics. The checks saw that these offsets did not move.
  links::EndsByTopic quiet;
  // The only finding of a failover.
  GroupsAtStart at_start;
  // The id of the switchover. It is stored in each topic that enters the phase links::Draining, so
  // that these topics are promoted together.
  std::string id;

  // Returns the response to the command, without the steps of its topics.
  [[nodiscard]] wire::ManageLinkResponse response() const;
  // Returns why the switchover is refused, or an empty string.
  [[nodiscard]] std::string refusal(bool accepts_loss) const;
};

// Checks the source cluster and this cluster for anything that would keep a switchover from
// completing.
rt::Task<Planned<SwitchoverFindings>> look_before_switchover(
    LocalCluster* local_cluster, const wire::ManageLinkRequest* request);

// Returns the metadata changes that begin or cancel a promotion.
[[nodiscard]] Planned<Intent> plan_promotion(const metadata::Image& image,
                                             const wire::ManageLinkRequest& request,
                                             const SwitchoverFindings& findings);

}  // namespace moldau::linker
