#include "link_verify/union_comparison.h"

#include <algorithm>
#include <utility>

namespace moldau::link_verify {
namespace {

auto& of_side(auto& both, Side side) { return both.at(std::to_underlying(side)); }

Side other_side(Side side) { return side == Side::kSource ? Side::kCopy : Side::kSource; }

}  // namespace

bool UnionComparison::is_read(Side side) const {
  const base::Offset end = side == Side::kSource ? terms_.source_end : terms_.copy_end;
  return of_side(logs_, side).read.end >= end;
}

std::size_t UnionComparison::waiting(Side side) const {
  std::size_t count = 0;
  for (const auto& [id, origin] : origins_) count += of_side(origin.sides, side).waiting.size();
  return count;
}

std::optional<Side> UnionComparison::next() const {
  const Side fewer = waiting(Side::kSource) <= waiting(Side::kCopy) ? Side::kSource : Side::kCopy;
  for (const Side side : {fewer, other_side(fewer)}) {
    if (!is_read(side)) return side;
  }
  return std::nullopt;
}

void UnionComparison::add(Side side, const std::vector<Digest>& digests, Extent read) {
  Log& log = of_side(logs_, side);
  if (read.start > log.read.end) {
    ++log.deletions;
    log.kept_since.reset();
  }
  if (!log.kept_since && !digests.empty()) log.kept_since = digests.front().time;
  log.read = read;
  for (const Digest& digest : digests) {
    if (side == Side::kCopy && digest.offset >= terms_.copy_end) break;
    const auto alias = terms_.same_as.find(digest.version.origin);
    const auto id = alias == terms_.same_as.end() ? digest.version.origin : alias->second;
    if (finished_.contains(id) || postponed_.contains(id)) continue;
    Queue& queue = of_side(origins_[id].sides, side);
    const bool follows_deletion = std::exchange(queue.deletions, log.deletions) < log.deletions;
    if (follows_deletion) queue.kept_from = digest.origin_offset;
    queue.waiting.push_back({digest, follows_deletion});
  }
  for (auto& [id, origin] : origins_) match(id, origin);
  // Only one side of an origin has waiting records, so another origin stays in this pass.
  while (std::min(waiting(Side::kSource), waiting(Side::kCopy)) > terms_.unmatched_max) {
    const auto largest = std::ranges::max_element(origins_, {}, [](const auto& one) {
      return one.second.sides[0].waiting.size() + one.second.sides[1].waiting.size();
    });
    postponed_.insert(largest->first);
    origins_.erase(largest);
  }
}

void UnionComparison::match(base::ProducerId id, Origin& origin) const {
  std::deque<Waiting>& there = of_side(origin.sides, Side::kSource).waiting;
  std::deque<Waiting>& here = of_side(origin.sides, Side::kCopy).waiting;
  while (!there.empty() && !here.empty()) {
    const Digest& theirs = there.front().digest;
    const Digest& ours = here.front().digest;
    if (theirs.origin_offset != ours.origin_offset || theirs.content != ours.content) {
      judge(id, origin, theirs.origin_offset < ours.origin_offset ? Side::kCopy : Side::kSource);
      continue;
    }
    ++origin.counts.compared;
    there.pop_front();
    here.pop_front();
  }
  while (!there.empty() && is_read(Side::kCopy)) judge(id, origin, Side::kCopy);
  while (!here.empty() && is_read(Side::kSource)) judge(id, origin, Side::kSource);
}

bool UnionComparison::has_expired(const Digest& record) const {
  return record.time >= base::Timestamp(0) && record.time < terms_.expired_before;
}

void UnionComparison::judge(base::ProducerId id, Origin& origin, Side lacking) const {
  std::deque<Waiting>& has = of_side(origin.sides, other_side(lacking)).waiting;
  const Digest record = has.front().digest;
  has.pop_front();
  const Unmatched judged{record, lacking,
                         verdict_on(id, record, of_side(origin.sides, lacking), lacking)};
  const std::pair key(record.origin_offset, record.content);
  const auto earlier = origin.unmatched.find(key);
  if (earlier != origin.unmatched.end() && earlier->second.lacking != lacking) {
    origin.unmatched.erase(earlier);
    ++origin.counts.compared;
  } else if (earlier != origin.unmatched.end() || has_expired(record) ||
             origin.unmatched.size() >= terms_.unmatched_max) {
    count(id, origin, judged);
  } else {
    origin.unmatched.emplace(key, judged);
  }
}

UnionComparison::Verdict UnionComparison::verdict_on(base::ProducerId id, const Digest& record,
                                                     const Queue& queue, Side lacking) const {
  const Log& log = of_side(logs_, lacking);
  const bool in_copy = lacking == Side::kCopy;
  // A region that two others have filled can have an origin's oldest records last.
  if (!in_copy && record.origin_offset < queue.kept_from) return Verdict::kDeleted;
  const bool is_last = queue.waiting.empty();
  bool deleted = is_last ? queue.deletions < log.deletions &&
                               record.time <= log.kept_since.value_or(record.time)
                         : queue.waiting.front().follows_deletion;
  // What the link has passed is not on its way, and a deletion may have taken all of an origin.
  const bool has_come = in_copy && record.offset < terms_.copied &&
                        queue.deletions < log.deletions && (deleted || !terms_.copy_hides);
  // The link brings the records of every origin.
  const bool is_ahead =
      in_copy && terms_.copied >= base::Offset(0) && record.offset >= terms_.copied;
  if (id == (in_copy ? terms_.own_origin : terms_.source_origin)) {
    // It was written after the comparison had begun.
    if (in_copy && is_last && record.origin_offset >= terms_.copy_end) return Verdict::kIgnored;
    deleted = record.origin_offset < log.read.start;
  } else if (is_last && !has_come &&
             (is_ahead || id == terms_.own_origin || id == terms_.source_origin ||
              terms_.arriving.contains(id))) {
    return Verdict::kOnItsWay;
  }
  return deleted || has_expired(record) ? Verdict::kDeleted : Verdict::kLacking;
}

void UnionComparison::count(base::ProducerId id, Origin& origin, const Unmatched& record) {
  const bool in_copy = record.lacking == Side::kCopy;
  const base::Offset offset = record.digest.offset;
  if (record.verdict == Verdict::kOnItsWay) {
    ++(in_copy ? origin.counts.behind : origin.counts.newer_here);
  } else if (record.verdict == Verdict::kDeleted) {
    ++origin.counts.deleted;
    if (in_copy) origin.counts.dropped.add(offset, record.digest.time);
  } else if (record.verdict == Verdict::kLacking) {
    Lack& lack = of_side(origin.sides, record.lacking).lack;
    if (lack.records++ == 0) lack = {id, record.lacking, 1, offset, offset};
    lack.first = std::min(lack.first, offset);
    lack.last = std::max(lack.last, offset);
  }
}

bool UnionComparison::needs_another_pass() {
  for (auto& [id, origin] : std::exchange(origins_, {})) {
    for (const auto& [key, record] : origin.unmatched) count(id, origin, record);
    finished_.insert(id);
    outcome_.compared += origin.counts.compared;
    outcome_.behind += origin.counts.behind;
    outcome_.deleted += origin.counts.deleted;
    outcome_.dropped.add(origin.counts.dropped);
    outcome_.newer_here += origin.counts.newer_here;
    for (const Queue& queue : origin.sides) {
      if (queue.lack.records > 0) outcome_.lacks.push_back(queue.lack);
    }
  }
  logs_ = {};
  return !std::exchange(postponed_, {}).empty();
}

}  // namespace moldau::link_verify
