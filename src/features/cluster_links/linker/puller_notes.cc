// The part of Puller that keeps its partitions' notes (links/stops.h). It acts on a stop or a skip
// only when the metadata has brought the note back, so a new leader knows whatever this one did.
#include <algorithm>
#include <utility>

#include "linker/home.h"
#include "linker/puller.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

// The controller takes each request as one decision.
constexpr std::size_t kNotesInRequestMax = 1'000;

}  // namespace

const links::CopyNote& Puller::intended(const Pull& pull) {
  return pull.wanted ? *pull.wanted : pull.target.stored.note;
}

void Puller::want(Pull& pull, links::CopyNote note) {
  if (link_.settings.empty()) return;
  if (note == pull.target.stored.note) return pull.wanted.reset();
  pull.wanted = std::move(note);
  if (!std::exchange(storing_, true)) scope_.spawn(store_notes());
}

rt::Task<> Puller::store_notes() {
  base::Backoff pauses(kPullBackoffMin, kPullBackoffMax);
  while (co_await rt::sleep_for(*loop_, pauses.next(), scope_.token())) {
    std::vector<links::Change> changes;
    std::size_t notes = 0;
    for (const auto& [id, pull] : pulls_) {
      const std::optional<links::CopyNote>& wanted = pull->wanted;
      if (!wanted || ++notes > kNotesInRequestMax) continue;
      if (changes.empty() || changes.back().topic_id != id.topic_id) {
        changes.push_back(pull->target.change);
      }
      pull->target.stored.replace(changes.back(), *wanted);
      pull->sent = wanted;
    }
    if (changes.empty()) break;
    // A note stays wanted until the metadata has it, or has another.
    const std::vector<Home::Result> results =
        co_await rt::call(*loop_, home_->loop(), home_->store(std::move(changes)));
    if (std::ranges::count(results, wire::ErrorCode::kNone, &Home::Result::error_code) > 0) {
      pauses.reset();
    }
  }
  storing_ = false;
}

void Puller::take_note(Pull& pull, const links::StoredNote& stored) {
  if (stored.text == pull.target.stored.text) return;
  // What was wanted before a command is out of date.
  if (stored.note != pull.sent || stored.note == pull.wanted) pull.wanted.reset();
  if (pull.target.stored.note.stop && !stored.note.stop) {
    pull.stopped = false;
    pull.problem.clear();
  }
  pull.retry_at = loop_->now();
}

bool Puller::go_on(Pull& pull, links::Continuity found) {
  const std::optional<links::Stop> stop = pull.target.stored.note.stop;
  if (stop && !links::ends_by_itself(*stop, found)) {
    stop_at(pull, *stop);
    return false;
  }
  links::CopyNote note = intended(pull);
  // A stop that is on its way may arrive at any time, and then has to hold.
  if (note.stop && !stop) {
    retry(pull);
    return false;
  }
  note.stop.reset();
  if (note.owed_from < base::Offset(0)) {
    note.owed_from = base::Offset(0);
    note.partitions = pull.target.partitions;
  }
  want(pull, std::move(note));
  if (stop) {
    retry(pull);
    return false;
  }
  pull.proving = false;
  pull.cursor = pull.last.end;
  return true;
}

void Puller::meet_gap(Pull& pull, const Doubt& asked) {
  const base::Offset start = asked.shown.start;
  links::CopyNote note = intended(pull);
  const bool owes =
      pull.last.end > base::Offset(0) || (note.owed_from >= base::Offset(0) && start > asked.began);
  if (owes && !link_.settings.empty()) {
    return stop_at(pull, {.kind = links::StopKind::kGap,
                          .from = {.end = pull.last.end},
                          .to = {.end = start},
                          .time = loop_->wall_now()});
  }
  note.stop.reset();
  note.owed_from = start;
  note.partitions = pull.target.partitions;
  want(pull, std::move(note));
  advance(pull, {.end = start});
  retry(pull);
}

void Puller::stop_at(Pull& pull, const links::Stop& stop) {
  std::string problem = links::stop_text(stop, link_.name, kind_ != PullKind::kMirror);
  if (link_.settings.empty()) return halt(pull, std::move(problem));
  links::CopyNote note = intended(pull);
  const std::optional<links::Stop>& stored = pull.target.stored.note.stop;
  if (!links::is_loss(stop.kind) && link_.is_on(wire::link_setting::kSkipLost)) {
    note.skip(stop);
    if (note != intended(pull)) {
      log_.write(base::LogLevel::kWarn,
                 "link {link} passes over deleted records of {topic}-{partition} from {offset} on",
                 {link_.name, pull.target.source_name, pull.target.id.partition, stop.from.end});
    }
    problem.clear();
  } else if (stored && stored->kind == stop.kind && stored->from.end == stop.from.end &&
             stored->to.end == stop.to.end) {
    return halt(pull, std::move(problem));
  } else {
    note.stop = stop;
  }
  want(pull, std::move(note));
  // It counts as stopped once the stop is stored, for only then can a command end it.
  retry(pull, std::move(problem));
}

void Puller::halt_as_stored(Pull& pull) {
  if (const std::optional<links::Stop>& stop = pull.target.stored.note.stop) {
    halt(pull, links::stop_text(*stop, link_.name, kind_ != PullKind::kMirror));
  }
}

void Puller::note_epochs(Pull& pull, const links::Batches& batches) {
  links::CopyNote note = intended(pull);
  for (const record::BatchView& batch : batches) note.learn_epoch(batch.header());
  want(pull, std::move(note));
}

// The next leader could prove the source only by its leader epoch, which a restore may repeat.
void Puller::note_last_batch(Pull& pull) {
  const links::CopyNote& stored = pull.target.stored.note;
  if (pull.last.span == 0 || stored.last.end == pull.last.end || stored.stop || pull.wanted) return;
  const broker::Partition* partition = replicas_->partitions().find_awake(pull.target.id);
  if (partition == nullptr || !partition->is_leader() ||
      partition->log()->log_start_offset() != pull.last.end) {
    return;
  }
  links::CopyNote note = stored;
  note.last = pull.last;
  want(pull, std::move(note));
}

}  // namespace moldau::linker
