// Builds a cut, a set of end offsets that splits no transaction, from the brokers' StepCut
// responses. The code uses no clock and no network, and runs on any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "metadata/image.h"
#include "wire/cut.h"
#include "wire/step_cut_request.h"
#include "wire/step_cut_response.h"

namespace moldau::cuts {

using Report = wire::StepCutResponse;
using TopicList = std::vector<const metadata::Topic*>;

// Returns the transaction state topic, whose leaders hold back commit markers while a cut (cuts.h)
// is taken. The list is empty if that topic does not exist, and points into the image.
[[nodiscard]] TopicList topics_to_hold(const metadata::Image& image);
// Returns the existing topics whose leaders report offsets: the requested ones, and the consumer
// offsets topic if the request asks for groups. The list points into the image.
[[nodiscard]] TopicList topics_to_read(const metadata::Image& image,
                                       const wire::StepCutRequest& request);

// Reports whether some partition of the topic has no leader. Commits in such a topic are not held
// back, and a cut has no end offsets for it.
[[nodiscard]] bool lacks_leader(const metadata::Topic& topic);
// Adds an entry with the end offset -1 to `read` for each partition that has no leader.
void add_leaderless(Report& read, const TopicList& topics);

// Combines the brokers' responses into one. If any has an error, returns such a response instead,
// preferring one with kUnsupportedVersion.
[[nodiscard]] Report joined(std::vector<Report> reports);

// Checks that `report` has exactly the topics' partitions, each with its current leader epoch. The
// error is a clause for use in a longer message.
[[nodiscard]] std::expected<void, std::string> check_leaders(const TopicList& topics,
                                                             const Report& report);

// Returns a hash by which a caller can tell that its last cut (cuts.h) is still current. It changes
// with the stamp in the transaction coordinators' responses (see Step::kLook), the topics, their
// partition counts, and lacks_leader().
[[nodiscard]] std::int64_t stamp_of(const TopicList& topics, const Report& coordinators);

// Builds the cut, except for its stamp and time, from `read`, the partition leaders' offsets, which
// must have passed check_leaders(). `ties` lists the topics that transactions have used together.
// `mirrored` is the cut that cluster links have stored for the topics that are mirrors. For those
// it supplies the end offsets, and each group offset that no transaction of this cluster has
// committed.
[[nodiscard]] wire::Cut assemble(const std::vector<base::TopicId>& topics, Report read,
                                 const std::vector<Report::Tie>& ties, const wire::Cut& mirrored);

}  // namespace moldau::cuts
