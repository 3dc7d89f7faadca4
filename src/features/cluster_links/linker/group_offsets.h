// Reads and commits the offsets of many consumer groups at once. Requests to different coordinators
// are sent concurrently. The code runs on event loop 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "links/group_plan.h"
#include "links/plan.h"
#include "wire/offset_fetch_response.h"

namespace moldau::linker {

using GroupOffsets = std::map<base::TopicPartition, links::GroupOffset>;
using Coordinators = std::map<base::GroupId, base::BrokerId>;
using TopicErrors = std::map<base::TopicName, wire::ErrorCode>;

// The offsets of one group in the last OffsetFetch response of a Moldau coordinator. The next
// request includes `digest`, and the coordinator omits the offsets if they are unchanged.
struct CachedGroup {
  base::SharedBytes digest;
  std::vector<wire::OffsetFetchResponse::OffsetFetchResponseTopics> topics;
};
using CachedGroups = std::map<base::GroupId, CachedGroup>;

// The result of read_offsets(). It has the offsets that could be read, even if others failed.
struct ReadOffsets {
  // Returns an error if a request or an entire group has failed. It ignores `topic_errors`.
  [[nodiscard]] client::ClientResult<void> check() const;

  std::map<base::GroupId, std::map<base::TopicPartition, links::OffsetHere>> offsets;
  // Errors of single partitions, by group and topic. An example is a partition with offsets pending
  // in an open transaction.
  std::map<base::GroupId, TopicErrors> topic_errors;
  std::map<base::GroupId, wire::ErrorCode> group_errors;
  // Set if an entire request has failed.
  std::optional<client::ClientError> failure;
  // The updated cache for the next read_offsets(). It is set only if this call was given a cache.
  std::optional<CachedGroups> told;
  // The groups whose offsets were taken from `told`, because the coordinator reported no change.
  std::set<base::GroupId> unchanged;
};

enum class OffsetReading : std::uint8_t {
  kCommitted,
  // Like kCommitted, but a partition with offsets pending in an open transaction gets an error.
  kStable,
  // Like kCommitted, and also reports when each offset was committed and whether a link copied it.
  kOrigins,
};

// Lists the consumer groups and Kafka Streams groups whose ids match `pattern`, with their
// coordinators. A null `pattern` matches every group.
rt::Task<client::ClientResult<Coordinators>> list_consumer_groups(client::Cluster* cluster,
                                                                  const std::string* pattern);
// Finds the coordinator of each group. A group whose coordinator is not known yet is left out.
rt::Task<client::ClientResult<Coordinators>> find_coordinators(client::Cluster* own,
                                                               std::vector<base::GroupId> groups);
// Reads all committed offsets of `groups`. If `groups` holds an error, that error is returned as
// ReadOffsets::failure. `told` is the cache that the previous call returned, if the caller keeps
// one.
rt::Task<ReadOffsets> read_offsets(client::Cluster* cluster,
                                   client::ClientResult<Coordinators> groups, OffsetReading reading,
                                   std::optional<CachedGroups> told = std::nullopt);

struct GroupCommit {
  base::GroupId group;
  base::BrokerId coordinator;
  GroupOffsets offsets;
  // True if the offsets were copied from a link's source cluster.
  bool copied = false;
  // True if these are the final offsets of a failover.
  bool last = false;
  // If group members that subscribe to one of these topics block the commit, the members are
  // removed from the group. They would otherwise repeat work that transactions have committed at
  // the source cluster. When they rejoin, they fetch the offsets of this commit.
  std::set<base::TopicName> evicts_for;
};

// Commits the offsets. Returns one result for each commit, in order, with the error of each topic
// that was rejected. No leader epochs are committed, because they belong to another cluster.
rt::Task<std::vector<client::ClientResult<TopicErrors>>> commit_offsets(
    client::Cluster* own, std::vector<GroupCommit> commits);

[[nodiscard]] std::string group_error_text(const base::GroupId& group, wire::ErrorCode error);

}  // namespace moldau::linker
