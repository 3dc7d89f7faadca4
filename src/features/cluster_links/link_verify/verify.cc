#include "link_verify/verify.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "base/text.h"
#include "client/link_admin.h"
#include "client/log_piece.h"
#include "link_verify/union_comparison.h"
#include "record/piecewise_reader.h"
#include "wire/chained_mirror.h"

namespace moldau::link_verify {
namespace {

using client::ClientResult;
using LinkedTopic = wire::DescribeLinksResponse::Topic;
struct TopicInLink {
  const LinkedTopic* topic = nullptr;
  // It is paused, and has a problem besides. Only the link shows that its source is gone then.
  bool cannot_resume = false;
};
// The links of this cluster that have a topic, by their names.
using TopicInLinks = std::map<std::string, TopicInLink>;

// A table is read until its end stands still, since compaction may have taken a key's record for
// the sake of one beyond the first end. Compaction does not come this close to a moving end.
constexpr int kFetchesBeyondEndMax = 20;
constexpr base::Duration kEmptyFetchPause = std::chrono::milliseconds(100);
// Beyond the end of every log.
constexpr base::Offset kPastAllRecords(std::int64_t{1} << 61);

// Why the link brings no records of the topic at present; empty if it does, or is only paused.
std::string why_idle(const TopicInLinks& links, const std::string& link) {
  const auto found = links.find(link);
  if (found == links.end()) return "No link brings records from there.";
  const auto& [topic, cannot_resume] = found->second;
  if (topic->state == wire::link_word::kMerging && topic->problem.empty() && !cannot_resume)
    return {};
  return "The link " + link + " brings no records at present: see moldau link describe " + link +
         ".";
}

Missing name_origin(base::PartitionIndex partition, const Lack& lack,
                    const wire::ReadSourceResponse& told, const TopicInLinks& links) {
  Missing missing{.partition = partition, .lack = lack};
  std::string name = "a topic that this cluster does not merge (any more)";
  std::string why;
  for (const auto& origin : told.origins) {
    if (origin.id != lack.origin) continue;
    missing.cluster_id = origin.cluster_id;
    name = "cluster " + origin.cluster_id;
    if (origin.link.empty()) continue;
    name += " (" + origin.link + ")";
    why = why_idle(links, origin.link);
  }
  const bool here = lack.side == Side::kCopy;
  missing.what = std::string(here ? "This cluster" : "The source") + " lacks " +
                 base::counted(lack.records, "record that was", "records that were") +
                 " written in " + name + ". " + (here ? "The source" : "This cluster") + " has " +
                 base::plural(lack.records, "it", "them") + " between the offsets " +
                 std::to_string(lack.first.value()) + " and " + std::to_string(lack.last.value()) +
                 "." + (why.empty() ? "" : " ") + why;
  return missing;
}

// One side of a partition, as far as it has been read.
struct Reading {
  Side side = Side::kSource;
  Extent read;
  base::Offset end{-1};  // as the last response has told it
};

class PartitionVerifier {
 public:
  PartitionVerifier(client::Cluster& cluster, std::string link, base::TopicPartition partition,
                    std::function<void(std::size_t records, std::size_t bytes)> on_read)
      : cluster_(&cluster),
        link_(std::move(link)),
        partition_(std::move(partition)),
        on_read_(std::move(on_read)) {}

  // `copied`: how far a merging link has read the source.
  rt::Task<ClientResult<Outcome>> compare(base::Offset copied, const TopicInLinks* links);
  rt::Task<std::optional<std::string>> key_of(Difference difference);
  // What the broker has told with the source's last records.
  [[nodiscard]] const wire::ReadSourceResponse& told() const { return told_; }

  [[nodiscard]] bool is_left_out() const {
    return told_.merged && !told_.compacted && told_.origins.empty();
  }

 private:
  rt::Task<ClientResult<client::LogPiece>> fetch(Side side, base::Offset from,
                                                 bool with_expiry = false);
  // Up to the high watermark, whatever the kind of topic.
  rt::Task<ClientResult<client::LogPiece>> fetch_all_of_copy(base::Offset from);
  rt::Task<ClientResult<bool>> copy_holds(std::int64_t bytes);
  // Makes a difference of `outcome.dropped`, unless the copy's retention explains it.
  rt::Task<ClientResult<Outcome>> judge_dropped(Outcome outcome);
  rt::Task<ClientResult<std::vector<Digest>>> read_on(Reading* reading);
  rt::Task<ClientResult<Outcome>> compare_logs(std::vector<Digest> first);
  rt::Task<ClientResult<Outcome>> compare_tables(std::vector<Digest> first, base::Offset copied);
  rt::Task<ClientResult<Outcome>> compare_unions(std::vector<Digest> first, base::Offset copied,
                                                 const TopicInLinks* links);
  rt::Task<ClientResult<void>> read_table(Reading* reading, TableComparison* table);

  client::Cluster* cluster_;
  std::string link_;
  base::TopicPartition partition_;
  std::function<void(std::size_t, std::size_t)> on_read_;
  wire::ReadSourceResponse told_;
  record::CodecContexts contexts_;
  Reading source_{.side = Side::kSource};
  Reading copy_{.side = Side::kCopy};
};

rt::Task<ClientResult<client::LogPiece>> PartitionVerifier::fetch(Side side, base::Offset from,
                                                                  bool with_expiry) {
  if (side == Side::kCopy) {
    client::PieceWanted wanted{.partition = partition_,
                               .topic_id = told_.topic_id,
                               .from = from,
                               .committed = told_.compacted || told_.merged};
    co_return co_await client::fetch_piece(cluster_, std::move(wanted));
  }
  wire::ReadSourceRequest request;
  request.link = link_;
  request.topic = partition_.topic;
  request.partition = partition_.partition;
  request.offset = from;
  request.with_expiry = with_expiry;
  told_ = CO_TRY(co_await client::read_source(cluster_, std::move(request)));
  client::LogPiece piece{.start = told_.start,
                         .end = told_.end,
                         .records = std::exchange(told_.records, {}).value_or(base::ByteChain())};
  for (const auto& aborted : told_.aborted) {
    piece.aborted.push_back(
        {.producer_id = aborted.producer_id, .first_offset = aborted.first_offset});
  }
  co_return piece;
}

rt::Task<ClientResult<client::LogPiece>> PartitionVerifier::fetch_all_of_copy(base::Offset from) {
  client::PieceWanted wanted{.partition = partition_, .topic_id = told_.topic_id, .from = from};
  co_return co_await client::fetch_piece(cluster_, std::move(wanted));
}

rt::Task<ClientResult<bool>> PartitionVerifier::copy_holds(std::int64_t bytes) {
  base::Instant deadline = cluster_->default_deadline();
  for (base::Offset from(0); bytes > 0;) {
    const client::LogPiece piece = CO_TRY(co_await fetch_all_of_copy(from));
    if (std::max(from, piece.start) >= piece.end) co_return false;
    const links::Batches batches = links::whole_batches(piece.records).value_or(links::Batches());
    if (batches.empty()) {
      if (co_await cluster_->pause(kEmptyFetchPause, deadline)) continue;
      co_return false;
    }
    for (const record::BatchView& batch : batches)
      bytes -= static_cast<std::int64_t>(batch.stored().size());
    from = batches.back().header().next_offset();
    deadline = cluster_->default_deadline();
  }
  co_return true;
}

rt::Task<ClientResult<Outcome>> PartitionVerifier::judge_dropped(Outcome outcome) {
  const Dropped& dropped = outcome.dropped;
  if (outcome.difference || dropped.records == 0 ||
      base::planted(base::PlantedBug::kTrimTakenForExpiry)) {
    co_return outcome;
  }
  // Records expire on both sides during the comparison, so the limits are asked for afterwards.
  const base::Offset start = CO_TRY(co_await fetch(Side::kSource, kPastAllRecords, true)).start;
  if (dropped.last < start || dropped.newest < told_.expired_before) co_return outcome;
  // retention.bytes leaves at least that many bytes.
  if (const std::int64_t limit = told_.retention_bytes; limit >= 0) {
    const bool is_full = CO_TRY(co_await copy_holds(limit));
    if (is_full) co_return outcome;
  }
  outcome.difference = {
      .source_offset = dropped.first,
      .what = "The copy lacks " + base::counted(dropped.records, "record") +
              " that the source has. Retention in this cluster does not explain that, or a hold "
              "or a minimum protects them. " +
              (told_.merged ? "Keep the source's topic while you need them."
                            : "Delete the mirror to have it copied again.")};
  co_return outcome;
}

rt::Task<ClientResult<std::vector<Digest>>> PartitionVerifier::read_on(Reading* reading) {
  const base::Instant deadline = cluster_->default_deadline();
  const bool is_source = reading->side == Side::kSource;
  const auto unreadable = [&](const std::string& why) {
    return client::fail(client::ClientErrorKind::kMalformed,
                        (is_source ? "At the source: " : "In this cluster: ") + why);
  };
  for (;;) {
    const client::LogPiece piece = CO_TRY(co_await fetch(reading->side, reading->read.end));
    auto batches = links::whole_batches(piece.records);
    if (!batches) co_return unreadable(batches.error());
    const base::Offset from = std::max(reading->read.end, piece.start);
    const base::Offset next = batches->empty() ? from : batches->back().header().next_offset();
    if (next <= from && from < piece.end) {
      if (co_await cluster_->pause(kEmptyFetchPause, deadline)) continue;
      co_return unreadable("No record comes from offset " + std::to_string(from.value()) + " on.");
    }
    reading->read = {.start = piece.start, .end = std::max(from, next)};
    reading->end = piece.end;
    if (told_.compacted || told_.merged)
      links::keep_committed(*batches, links::aborted_from(piece.aborted));
    auto digests =
        digests_of(*batches, from, is_source ? told_.source_origin : told_.own_origin, contexts_);
    if (!digests) co_return unreadable(digests.error());
    on_read_(digests->size(), piece.records.size());
    co_return std::move(*digests);
  }
}

auto truncated_meanwhile() {
  return client::fail(client::ClientErrorKind::kUsage,
                      "A log was truncated during the comparison. Try again.");
}

rt::Task<ClientResult<Outcome>> PartitionVerifier::compare_logs(std::vector<Digest> first) {
  LogComparison logs;
  logs.add(Side::kSource, first, source_.read);
  const std::vector<Digest> here = CO_TRY(co_await read_on(&copy_));
  logs.add(Side::kCopy, here, copy_.read);
  const base::Offset source_end = source_.end;
  const base::Offset upto = std::min(source_end, copy_.end);
  while (!logs.outcome().difference && std::min(source_.read.end, copy_.read.end) < upto) {
    Reading* lower = source_.read.end <= copy_.read.end ? &source_ : &copy_;
    const std::vector<Digest> digests = CO_TRY(co_await read_on(lower));
    if (lower->end < upto) co_return truncated_meanwhile();
    logs.add(lower->side, digests, lower->read);
  }
  Outcome outcome = logs.outcome();
  outcome.behind = source_end - upto;
  co_return outcome;
}

rt::Task<ClientResult<Outcome>> PartitionVerifier::compare_unions(std::vector<Digest> first,
                                                                  base::Offset copied,
                                                                  const TopicInLinks* links) {
  UnionTerms terms{.source_origin = told_.source_origin, .own_origin = told_.own_origin};
  for (const auto& origin : told_.origins) {
    terms.same_as[origin.id] = origin.same_as;
    if (why_idle(*links, origin.link).empty()) terms.arriving.insert(origin.id);
  }
  if (told_.retention_ms >= 0)
    terms.expired_before = cluster_->loop().wall_now() - told_.retention_ms;
  terms.copy_end = CO_TRY(co_await fetch(Side::kCopy, kPastAllRecords)).end;
  terms.copied = copied;
  terms.copy_hides = CO_TRY(co_await fetch_all_of_copy(kPastAllRecords)).end > terms.copy_end;
  terms.source_end = CO_TRY(co_await fetch(Side::kSource, kPastAllRecords)).end;
  UnionComparison logs(terms);
  logs.add(Side::kSource, std::exchange(first, {}), source_.read);
  for (;;) {
    while (const std::optional<Side> side = logs.next()) {
      Reading* reading = side == Side::kSource ? &source_ : &copy_;
      const std::vector<Digest> digests = CO_TRY(co_await read_on(reading));
      if (reading->end < (side == Side::kSource ? terms.source_end : terms.copy_end))
        co_return truncated_meanwhile();
      logs.add(*side, digests, reading->read);
    }
    if (!logs.needs_another_pass()) co_return logs.outcome();
    source_.read = copy_.read = {};
  }
}

rt::Task<ClientResult<void>> PartitionVerifier::read_table(Reading* reading,
                                                           TableComparison* table) {
  base::Offset first_end = reading->end;
  for (int beyond = 0; beyond < kFetchesBeyondEndMax;) {
    if (reading->end >= base::Offset(0) && reading->read.end >= reading->end) break;
    const std::vector<Digest> digests = CO_TRY(co_await read_on(reading));
    table->add(reading->side, digests);
    if (first_end < base::Offset(0)) first_end = reading->end;
    if (reading->read.end >= first_end) ++beyond;
  }
  co_return {};
}

rt::Task<ClientResult<Outcome>> PartitionVerifier::compare_tables(std::vector<Digest> first,
                                                                  base::Offset copied) {
  TableComparison table;
  table.add(Side::kSource, first);
  CO_TRY(co_await read_table(&source_, &table));
  CO_TRY(co_await read_table(&copy_, &table));
  co_return told_.merged ? table.of_merge(source_.read, copy_.read, copied, told_.source_origin)
                         : table.of_mirror(source_.read, copy_.read);
}

rt::Task<ClientResult<Outcome>> PartitionVerifier::compare(base::Offset copied,
                                                           const TopicInLinks* links) {
  std::vector<Digest> first = CO_TRY(co_await read_on(&source_));
  if (is_left_out()) co_return Outcome();
  Outcome outcome;
  if (told_.merged && !told_.compacted) {
    outcome = CO_TRY(co_await compare_unions(std::move(first), copied, links));
    co_return co_await judge_dropped(std::move(outcome));
  }
  if (told_.compacted) {
    outcome = CO_TRY(co_await compare_tables(std::move(first), copied));
  } else {
    outcome = CO_TRY(co_await compare_logs(std::move(first)));
  }
  if (told_.merged && copied < base::Offset(0) && outcome.behind > 0) {
    co_return client::fail(client::ClientErrorKind::kUsage,
                           "Keys of " + partition_.to_string() +
                               " differ, and its leader has not told how far the link has copied. "
                               "Try again.");
  }
  outcome = CO_TRY(co_await judge_dropped(std::move(outcome)));
  if (!told_.merged) copied = copy_.end;
  if (outcome.difference || copied <= source_.end) co_return outcome;
  // The source was read first, and may have grown since.
  const base::Offset end = CO_TRY(co_await fetch(Side::kSource, kPastAllRecords)).end;
  if (end < copied) {
    outcome.difference = {.offset = told_.merged ? base::kNoOffset : end,
                          .what = "The source ends at offset " + std::to_string(end.value()) +
                                  ", and was copied up to " + std::to_string(copied.value()) + "."};
  }
  co_return outcome;
}

rt::Task<std::optional<std::string>> PartitionVerifier::key_of(Difference difference) {
  const bool there = difference.source_offset != base::kNoOffset;
  const base::Offset at = there ? difference.source_offset : difference.offset;
  if (at == base::kNoOffset) co_return std::nullopt;
  const auto piece = co_await fetch(there ? Side::kSource : Side::kCopy, at);
  if (!piece) co_return std::nullopt;
  const auto batches = links::whole_batches(piece->records);
  if (!batches || batches->empty()) co_return std::nullopt;
  auto reader = record::PiecewiseReader::open(batches->front(), contexts_);
  for (record::RecordView record; reader && reader->next(record).value_or(false);) {
    if (record.offset == at && record.key) co_return std::string(base::as_text(*record.key));
  }
  co_return std::nullopt;
}

// Nothing when the link copies the topic, or should.
std::optional<TopicVerdict> verdict_by_state(const LinkedTopic& topic) {
  namespace word = wire::link_word;
  const bool elsewhere = topic.state == word::kStandby || topic.state == word::kPromoted ||
                         topic.state == word::kPromoting;
  if (!elsewhere && !topic.partitions.empty() && topic.state != word::kFailingBack) {
    return std::nullopt;
  }
  return TopicVerdict{
      .name = topic.name,
      .kind = elsewhere ? TopicVerdict::Kind::kLeftOut : TopicVerdict::Kind::kFailed,
      .why =
          "Its state is " + topic.state + "." + (topic.problem.empty() ? "" : " ") + topic.problem};
}

rt::Task<TopicVerdict> verify_topic(client::Cluster* cluster, std::string link,
                                    const TopicInLinks* links, Progress* progress,
                                    const std::function<void(const Progress&)>* on_progress) {
  const LinkedTopic* topic = links->at(link).topic;
  TopicVerdict verdict{.name = topic->name};
  cluster->mark_stale(topic->name);
  const auto on_read = [progress, on_progress](std::size_t records, std::size_t bytes) {
    progress->records += records;
    progress->bytes += bytes;
    if (*on_progress) (*on_progress)(*progress);
  };
  for (const auto& partition : topic->partitions) {
    PartitionVerifier verifier(*cluster, link,
                               {.topic = topic->name, .partition = partition.partition}, on_read);
    auto outcome = co_await verifier.compare(partition.position, links);
    const wire::ReadSourceResponse& told = verifier.told();
    if (!outcome || verifier.is_left_out()) {
      verdict.kind = outcome ? TopicVerdict::Kind::kLeftOut : TopicVerdict::Kind::kFailed;
      verdict.why = outcome ? "Its records cannot be told apart by their region: the regions share "
                              "records through a fork or a promotion."
                            : outcome.error().message;
      break;
    }
    ++progress->partitions_done;
    verdict.is_table = told.compacted;
    verdict.outcome.compared += outcome->compared;
    verdict.outcome.behind += outcome->behind;
    verdict.outcome.deleted += outcome->deleted;
    if (outcome->dropped.records > 0 && !told.merged && !outcome->difference) {
      verdict.why = "The copy lacks the source's oldest records. The link does not copy them.";
    }
    verdict.outcome.newer_here += outcome->newer_here;
    for (const Lack& lack : outcome->lacks)
      verdict.missing.push_back(name_origin(partition.partition, lack, told, *links));
    verdict.outcome.difference = std::move(outcome->difference);
    if (const std::optional<Difference>& found = verdict.outcome.difference) {
      verdict.partition = partition.partition;
      if (told.compacted) verdict.key = co_await verifier.key_of(*found);
    } else if (&partition == &topic->partitions.back() &&
               told.source_partitions > std::ssize(topic->partitions)) {
      verdict.partition = partition.partition + 1;
      verdict.outcome.difference = {.what = "The source has this partition, and the copy has not."};
    }
    if (!verdict.outcome.difference) continue;
    verdict.kind = TopicVerdict::Kind::kDifferent;
    break;
  }
  co_return verdict;
}

void take_first_missing(TopicVerdict& verdict) {
  const Missing& first = verdict.missing.front();
  const bool here = first.lack.side == Side::kCopy;
  verdict.kind = TopicVerdict::Kind::kDifferent;
  verdict.partition = first.partition;
  verdict.outcome.difference = {.source_offset = here ? first.lack.first : base::kNoOffset,
                                .offset = here ? base::kNoOffset : first.lack.first,
                                .what = first.what};
}

TopicInLinks states_of(const base::TopicName& name, const wire::DescribeLinksResponse& all) {
  TopicInLinks links;
  for (const auto& link : all.links) {
    const auto found = std::ranges::find(link.topics, name, &LinkedTopic::name);
    if (found == link.topics.end()) continue;
    links[link.name] = {
        .topic = &*found,
        .cannot_resume = link.state == wire::link_word::kPaused && !link.problem.empty()};
  }
  return links;
}

// What the source has deleted, and what is behind, was not compared. The link knows more of it.
void qualify_equal(TopicVerdict& verdict, const LinkedTopic& topic) {
  if (topic.state == wire::link_word::kStopped) {
    verdict.kind = TopicVerdict::Kind::kFailed;
    verdict.why = "No difference was found, but the link has stopped. " + topic.problem;
  } else if (!topic.skipped.empty()) {
    verdict.why =
        "The link has skipped records, which the copy lacks. moldau link describe lists them.";
  } else if (verdict.why.empty() && wire::is_chained(topic)) {
    verdict.why = wire::kChainedMirror;
  }
}

}  // namespace

rt::Task<ClientResult<std::vector<TopicVerdict>>> verify_link(
    client::Cluster* cluster, std::string link, std::vector<base::TopicName> topics,
    std::function<void(const Progress&)> on_progress) {
  auto described = CO_TRY(co_await client::describe_links(cluster, link, false));
  std::vector<LinkedTopic> linked;
  if (!described.links.empty()) linked = std::move(described.links.front().topics);
  for (const base::TopicName& name : topics) {
    if (std::ranges::count(linked, name, &LinkedTopic::name) > 0) continue;
    co_return client::fail(client::ClientErrorKind::kUsage,
                           "the link " + link + " has no topic " + name.value() +
                               "; moldau link describe " + link + " shows its topics");
  }
  std::erase_if(linked, [&](const LinkedTopic& topic) {
    return !topics.empty() && std::ranges::count(topics, topic.name) == 0;
  });
  // In a merge, the other links tell whose records are still on their way.
  wire::DescribeLinksResponse all;
  if (!linked.empty() && described.links.front().mode == "merge")
    all = CO_TRY(co_await client::describe_links(cluster, {}, false));
  Progress progress;
  for (const LinkedTopic& topic : linked) progress.partitions += topic.partitions.size();
  std::vector<TopicVerdict> verdicts;
  for (const LinkedTopic& topic : linked) {
    const std::size_t done = progress.partitions_done + topic.partitions.size();
    progress.topic = topic.name;
    std::optional<TopicVerdict> verdict = verdict_by_state(topic);
    TopicInLinks links = states_of(topic.name, all);
    links[link] = {.topic = &topic};
    if (!verdict) verdict = co_await verify_topic(cluster, link, &links, &progress, &on_progress);
    if (!verdict->missing.empty()) take_first_missing(*verdict);
    if (verdict->kind == TopicVerdict::Kind::kEqual) qualify_equal(*verdict, topic);
    verdicts.push_back(std::move(*verdict));
    progress.partitions_done = done;
  }
  co_return verdicts;
}

}  // namespace moldau::link_verify
