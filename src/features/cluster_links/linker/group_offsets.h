// Reads and commits the offsets of many groups at once. No function waits for one broker before it
// asks the next. Loop 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "links/group_plan.h"
#include "wire/offset_fetch_response.h"

namespace moldau::linker {

using GroupOffsets = std::map<base::TopicPartition, links::GroupOffset>;
using Coordinators = std::map<base::GroupId, base::BrokerId>;
using TopicErrors = std::map<base::TopicName, wire::ErrorCode>;

// What a coordinator of Moldau has last told of a group. It does not tell the same again.
struct ToldGroup {
  base::SharedBytes digest;
  std::vector<wire::OffsetFetchResponse::OffsetFetchResponseTopics> topics;
};
using ToldGroups = std::map<base::GroupId, ToldGroup>;

// What could be had, also with an error.
struct ReadOffsets {
  // Fails if a request or a whole group has failed.
  [[nodiscard]] client::ClientResult<void> check() const;

  std::map<base::GroupId, std::map<base::TopicPartition, links::OffsetHere>> offsets;
  // Of single partitions, such as those with offsets of an open transaction.
  std::map<base::GroupId, TopicErrors> topic_errors;
  std::map<base::GroupId, wire::ErrorCode> group_errors;
  std::optional<client::ClientError> failure;  // of a whole request
  std::optional<ToldGroups> told;              // for the next reading, if this one was given some
  std::set<base::GroupId> unchanged;           // their offsets are from `told`, and were not sent
};

enum class OffsetReading : std::uint8_t {
  kCommitted,
  kStable,   // an open transaction's offsets are an error of their partitions
  kOrigins,  // as kCommitted, with the origin of each
};

// The groups of consumers; all when `pattern` is null.
rt::Task<client::ClientResult<Coordinators>> list_consumer_groups(client::Cluster* cluster,
                                                                  const std::string* pattern);
// A group whose coordinator is not known yet is left out.
rt::Task<client::ClientResult<Coordinators>> find_coordinators(client::Cluster* own,
                                                               std::vector<base::GroupId> groups);
// The error of a failed listing becomes the `failure`.
rt::Task<ReadOffsets> read_offsets(client::Cluster* cluster,
                                   client::ClientResult<Coordinators> groups, OffsetReading reading,
                                   std::optional<ToldGroups> told = std::nullopt);

struct GroupCommit {
  base::GroupId group;
  base::BrokerId coordinator;
  GroupOffsets offsets;
  bool copied = false;  // from a source
  bool last = false;    // a failover ends with these
  // Members that read one of these topics are removed. They would repeat what transactions have
  // committed at the source, and must join again to fetch these offsets.
  std::set<base::TopicName> evicts_for;
};

// For each commit the topics that were refused. Leader epochs are another cluster's, and left out.
rt::Task<std::vector<client::ClientResult<TopicErrors>>> commit_offsets(
    client::Cluster* own, std::vector<GroupCommit> commits);

[[nodiscard]] std::string group_error_text(const base::GroupId& group, wire::ErrorCode error);

}  // namespace moldau::linker
