// The part of Puller that finds records of the source below the offset at which the link began, as
// a restore brings them back. They have no place before those that it has copied since, so they
// count as skipped, and no command claims to have them.
#include <algorithm>
#include <utility>

#include "linker/puller.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

// After so many failed fetches the range counts as skipped: nothing has shown it to be empty.
constexpr int kLooksBelowMax = 8;

bool began_above(const links::CopyNote& note, base::Offset start) {
  // After a skipped gap `owed_from` no longer tells where the link began.
  return start < note.owed_from && !note.stop && note.earlier_skips == 0 &&
         std::ranges::all_of(note.skips, &links::Skip::compacted);
}

// A source that is a mirror may start at 0 and have nothing there, or only its reset batch.
bool shows_nothing_below(const record::BatchHeader& first, base::Offset upto) {
  return (first.attributes.control() ? first.next_offset() : first.base_offset) >= upto;
}

}  // namespace

void Puller::note_source_start(Pull& pull, base::Offset start) {
  if (start < base::Offset(0) || start == pull.lower_start.offset) return;
  pull.lower_start = {};
  if (link_.settings.empty() || !began_above(intended(pull), start)) return;
  pull.lower_start = {.offset = start, .looks_left = kLooksBelowMax};
  if (!std::exchange(looking_below_, true)) scope_.spawn(look_below_all());
}

rt::Task<> Puller::look_below_all() {
  base::Backoff pauses(kPullBackoffMin, kPullBackoffMax);
  while (co_await rt::sleep_for(*loop_, pauses.next(), scope_.token())) {
    std::vector<PullRef> waiting;
    for (const auto& [id, pull] : pulls_) {
      if (pull->lower_start.looks_left > 0) waiting.push_back(pull);
    }
    if (waiting.empty()) break;
    for (const PullRef& pull : waiting) co_await look_below(pull);
  }
  looking_below_ = false;
}

rt::Task<> Puller::look_below(PullRef pull) {
  const base::Offset start = pull->lower_start.offset;
  const auto is_due = [&] {
    return !pull->dropped && !scope_.stop_requested() && pull->lower_start.offset == start &&
           pull->lower_start.looks_left > 0;
  };
  if (!is_due()) co_return;
  const std::vector<base::TopicName> names{pull->target.source_name};
  examiner_->accept_older_epochs(names.front());
  std::optional<record::BatchHeader> first;
  if (co_await examiner_->refresh(names, examiner_->default_deadline())) {
    first = co_await source_batch_at(examiner_.get(), &pull->target, start);
  }
  if (!is_due() || (!first && --pull->lower_start.looks_left > 0)) co_return;
  pull->lower_start.looks_left = 0;
  links::CopyNote note = intended(*pull);
  if (first && shows_nothing_below(*first, note.owed_from)) co_return;
  // A command may overtake the note. Then the next fetch finds the start again.
  pull->lower_start = {};
  if (!began_above(note, start)) co_return;
  note.skip({.kind = links::StopKind::kGap,
             .from = {.end = start},
             .to = {.end = note.owed_from},
             .time = loop_->wall_now()});
  want(*pull, std::move(note));
}

}  // namespace moldau::linker
