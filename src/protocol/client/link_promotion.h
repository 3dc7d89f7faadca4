// Switchover and failover as an operator gives them: each function begins the work, waits for the
// brokers, and yields claims. A claim that could not be checked is not made. One loop.
//
// An error claims nothing: the brokers may go on with the command. Only with the code
// kInvalidRequest or kResourceNotFound has the command been refused before it changed anything.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "wire/describe_links_response.h"
#include "wire/manage_link_response.h"

namespace moldau::client {

struct PromotionOrder {
  std::string link;
  std::vector<base::TopicName> topics;  // empty: all mirrors of the link
  base::Duration wait = std::chrono::seconds(60);
  bool latest = false;      // a failover keeps all that was copied, and does not go back to the cut
  bool takes_over = false;  // a failover replaces the former writer although the link is deleted
  bool accepts_loss = false;  // a switchover is not refused for its `losses`
};

struct TopicRemark {
  base::TopicName topic;
  std::string reason;  // whole sentences
};

// The group's offsets of this topic may differ from those at the source.
struct GroupRemark {
  std::optional<base::GroupId> group;  // nothing: groups whose names are not known
  base::TopicName topic;
  std::string reason;
};

struct SwitchoverLook {
  std::vector<base::TopicName> topics;  // that a switchover would be about
  // While there is one, a switchover is refused and fences nothing.
  std::vector<TopicRemark> obstacles;
  std::vector<TopicRemark> topics_left_out;  // as in SwitchoverClaims
  std::vector<GroupRemark> groups_left_out;  // as of the link's last round
  std::vector<TopicRemark> doubts;           // as in SwitchoverClaims
  std::vector<TopicRemark> state_left_out;   // as in SwitchoverClaims
  std::vector<base::TopicName> topics_unread;
  // What it would wait for while the source is fenced, apart from the lag. A topic may be empty.
  std::vector<TopicRemark> waits;
  std::vector<base::TopicName> topics_deleted;    // as in SwitchoverClaims
  std::vector<base::TopicName> topics_untrimmed;  // as in SwitchoverClaims
  std::optional<std::int64_t> lag_records;
  std::vector<TopicRemark> notes;  // as in SwitchoverClaims
  // As in SwitchoverClaims. While there is one, a switchover is refused unless it accepts them.
  std::vector<std::string> losses;
};

// The topic takes writes here, unless a later command has changed that.
struct PromotedTopic {
  base::TopicName name;
  // By partition: what is written here begins at this offset; -1 when it is not known.
  std::vector<base::Offset> ends;
  // An earlier command had promoted it. Claims about it are as of that command.
  bool earlier = false;
};

struct CancelClaims {
  // They were in a switchover, and are mirrors again.
  std::vector<base::TopicName> topics;
  // Those of `topics` whose source has not said since that it takes writes. For each of the others
  // its controller holds no fence, and its leaders hear of that as of any other setting.
  std::vector<base::TopicName> unconfirmed;
  std::string cluster_id;  // with `unconfirmed`: by this the source knows who has fenced it

  [[nodiscard]] bool source_takes_writes() const { return !topics.empty() && unconfirmed.empty(); }
};

enum class PromotionOutcome : std::uint8_t {
  kDone,       // all topics of the command are in `promoted`
  kCancelled,  // a switchover: the topics in `cancelled` are mirrors again
  kUnderWay,   // the time is over, and the brokers go on
  kOvertaken,  // a switchover: a failover has promoted some of its topics meanwhile
};

struct SwitchoverClaims {
  PromotionOutcome outcome = PromotionOutcome::kUnderWay;
  std::string trouble;  // unless it is kDone
  CancelClaims cancelled;
  // The rest is set for kDone and kOvertaken.
  std::vector<PromotedTopic> promoted;
  // Of a command without topics: each that matched the link's pattern at the source when the
  // command began, that the link may see, and that is neither promoted nor written here already.
  std::vector<TopicRemark> topics_left_out;
  std::vector<GroupRemark> groups_left_out;
  // Promoted topics that may lack records of the source: damage, a failover, or a skipped range
  // that not every group has passed.
  std::vector<TopicRemark> doubts;
  // What else differs from the source: groups that the link does not choose, settings of groups,
  // dead-letter topics, schema checks, retention.
  std::vector<TopicRemark> state_left_out;
  // Their leaders have not read all their records before the fence, so damage may be unknown.
  std::vector<base::TopicName> topics_unread;
  // They stay mirrors, because the source has deleted their topics.
  std::vector<base::TopicName> topics_deleted;
  // They keep records that the source had deleted when the command began.
  std::vector<base::TopicName> topics_untrimmed;
  // There is no doubt and no topic is left out. So each promoted topic has got every record that
  // its source held when it was fenced (Apache Kafka: when the link last looked), at the same
  // offset, unless it has expired there or compaction has taken it. It says nothing of groups.
  bool nothing_lost = false;
  // Every group that the link chooses, and that is not in `groups_left_out`, had here at the
  // promotion what it had committed at the source before the command, or a later commit there, but
  // no more than `ends`. False when the link copies no groups, or when this is not known.
  bool offsets_carried = false;
  bool copies_no_groups = false;  // by the link's settings
  // The broker has looked at the source before it fenced. Else `topics_left_out` has only those
  // that the link had noticed, and `nothing_lost` is false.
  bool looked = false;
  // Differences from the source that are no loss, such as work that a share group repeats.
  std::vector<TopicRemark> notes;
  // A sentence for each entry of the four lists above that name a loss, and for each ACL or user
  // that holds here although the source has revoked it. The job is whole only if this is empty.
  std::vector<std::string> losses;
};

struct FailedOverTopic {
  PromotedTopic topic;
  // By partition of the source: the offsets that it had beyond `ends` when it was last heard of, or
  // nothing when that is not known. It is longer than `ends` if this cluster lacks partitions.
  // What the source took later is lost too, so each number is a lower bound.
  std::vector<std::optional<std::int64_t>> lost;
  // Since the source was last heard of, for the partition for which that is longest. Nothing unless
  // all of `lost` is known.
  std::optional<base::Milliseconds64> source_heard_ago;
  // Commits that were complete at the source this long before the command ended are here, as far as
  // `ends` reach and but for `groups_left_out`. Nothing: not known, or no groups are copied.
  std::optional<base::Milliseconds64> offsets_age;
  std::int32_t aborted_transactions = 0;
  // Among the topics with this, each transaction is there with all its records and offsets or not
  // at all, but for `groups_left_out`.
  bool at_cut = false;
  std::string side_topic;  // has what lay beyond the cut; empty when nothing did

  [[nodiscard]] std::int64_t lost_records() const;  // the sum of what is known
};

struct FailoverClaims {
  PromotionOutcome outcome = PromotionOutcome::kUnderWay;  // or kDone
  std::string trouble;
  // The rest is set for kDone.
  std::vector<FailedOverTopic> promoted;
  // Of a command without topics: those that the link knew at the source, and had no mirror of.
  std::vector<TopicRemark> topics_left_out;
  std::vector<GroupRemark> groups_left_out;
  // Promoted topics that may lack records which `lost` does not count.
  std::vector<TopicRemark> doubts;
  std::vector<TopicRemark> state_left_out;  // as of the link's last round
  // False when the link has not reached its source since its manager started.
  bool knows_source_topics = false;
  // The topics that are `at_cut` have all that was committed this long before the command began.
  std::optional<base::Milliseconds64> cut_age;
  bool copies_no_groups = false;  // by the link's settings
  // What the link knew to be missing while its source ran, apart from the lag: refused topics,
  // hidden groups, revoked ACLs and users, and topics at an older cut than the others.
  std::vector<std::string> losses;
};

// What a switchover would do, by its check and by a description of the link from after that check.
[[nodiscard]] SwitchoverLook switchover_look(const wire::ManageLinkResponse& checked,
                                             const wire::DescribeLinksResponse::Link& link);

// Changes nothing.
rt::Task<ClientResult<SwitchoverLook>> look_at_switchover(Cluster* cluster, PromotionOrder order);

// Cancels its own topics when `order.wait` is over, or when `interrupted` is stopped.
rt::Task<ClientResult<SwitchoverClaims>> switch_over(Cluster* cluster, PromotionOrder order,
                                                     rt::StopToken interrupted = {});

// Waits up to 10 seconds for the source's confirmation.
rt::Task<ClientResult<CancelClaims>> cancel_switchover(Cluster* cluster, PromotionOrder order);

rt::Task<ClientResult<FailoverClaims>> fail_over(Cluster* cluster, PromotionOrder order);

}  // namespace moldau::client
