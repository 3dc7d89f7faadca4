// Makes a cut of what the brokers have reported. No clock, no network; any loop.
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

// The topics whose leaders take part in a step, as far as they exist. They point into the image.
[[nodiscard]] TopicList topics_to_hold(const metadata::Image& image);
[[nodiscard]] TopicList topics_to_read(const metadata::Image& image,
                                       const wire::StepCutRequest& request);

// No hold covers a topic that lacks a leader, and a cut gives it no ends.
[[nodiscard]] bool lacks_leader(const metadata::Topic& topic);
// Speaks for the partitions without a leader, whose end is -1.
void add_leaderless(Report& read, const TopicList& topics);

// All as one, or one that has failed.
[[nodiscard]] Report joined(std::vector<Report> reports);

// Whether exactly the present leaders of the topics have reported. The error is a clause.
[[nodiscard]] std::expected<void, std::string> check_leaders(const TopicList& topics,
                                                             const Report& report);

// Changes with the coordinators' stamp, the partitions that are asked for, and lacks_leader().
[[nodiscard]] std::int64_t stamp_of(const TopicList& topics, const Report& coordinators);

// Without stamp and time. `read` has passed check_leaders(). Of the topics in `mirrored`, that cut
// gives the ends, and each offset that no transaction of this cluster has committed.
[[nodiscard]] wire::Cut assemble(const std::vector<base::TopicId>& topics, Report read,
                                 const std::vector<Report::Tie>& ties, const wire::Cut& mirrored);

}  // namespace moldau::cuts
