// The part of Puller that tells a repeated leader epoch from the one that it has copied. Only
// metadata that has gone back behind an election repeats its epoch. So one witness for each copied
// epoch is enough: a restore to a later time ends that epoch early, which the proof sees.
#include <algorithm>
#include <utility>

#include "linker/home.h"
#include "linker/past_teller.h"
#include "linker/puller.h"

namespace moldau::linker {

rt::Task<std::string> Puller::ask_pasts(client::Channel* channel,
                                        const std::vector<PullRef>* pulls) {
  if (link_.settings.empty()) co_return "";
  std::vector<PullRef> asking;
  for (const PullRef& pull : *pulls) {
    const std::optional<ToldPast>& past = pull->past;
    // The broker that responded may not have known of the election yet.
    const bool early = past &&
                       (!past->now.mark.empty() || past->verdict == links::SourcePast::kUnsure) &&
                       past->now.epoch < std::min(pull->last.epoch, pull->leader_epoch);
    if (!past || early) asking.push_back(pull);
  }
  for (std::size_t first = 0; first < asking.size(); first += kPastsInVisitMax) {
    std::vector<ToldPast> pasts(std::min(kPastsInVisitMax, asking.size() - first));
    wire::VisitSourceRequest request;
    request.cluster_id = home_->broker().cluster_id();
    for (std::size_t i = 0; i < pasts.size(); ++i) {
      const Pull& pull = *asking[first + i];
      pasts[i].asked = intended(pull).witness;
      request.pasts.push_back({.topic_id = pull.target.source_id,
                               .partition = pull.target.id.partition.value(),
                               .mark = pasts[i].asked.mark});
    }
    const auto told = co_await channel->call<wire::VisitSourceResponse>(std::move(request));
    if (!told && told.error().kind != client::ClientErrorKind::kUnsupported) {
      co_return "The source does not respond: " + told.error().message;
    }
    for (std::size_t i = 0; i < pasts.size(); ++i) {
      // Apache Kafka and releases before 0.11.0 tell nothing.
      if (told && told->pasts.size() == pasts.size()) {
        pasts[i].verdict = links::SourcePast{told->pasts[i].verdict};
        pasts[i].now = links::EpochWitness::of(told->pasts[i].leader_epoch.value(),
                                               links::numbers_in(told->mark));
      }
      asking[first + i]->past = std::move(pasts[i]);
    }
  }
  co_return "";
}

links::SourcePast Puller::past_of(const Pull& pull) {
  const std::optional<ToldPast>& past = pull.past;
  // An older release may have copied later epochs, and have left the witness as it was.
  const bool covers = past && !past->asked.mark.empty() && pull.last.epoch <= past->asked.epoch;
  return covers ? past->verdict : links::SourcePast::kKept;
}

void Puller::note_witness(Pull& pull, const links::Batches& batches) {
  const std::optional<ToldPast>& past = pull.past;
  if (!past || past->now.mark.empty() || (batches.empty() && !pull.last.identifies())) return;
  const base::LeaderEpoch copied =
      batches.empty() ? pull.last.epoch : batches.back().header().partition_leader_epoch;
  const links::EpochWitness& known = intended(pull).witness;
  // The source has shown the last batch in spite of a restore, which thus must not count again.
  const bool outlived = past->verdict != links::SourcePast::kKept && known == past->asked;
  if (!outlived && !known.mark.empty() && known.epoch >= std::min(copied, past->now.epoch)) return;
  links::CopyNote note = intended(pull);
  note.witness = past->now;
  want(pull, std::move(note));
}

}  // namespace moldau::linker
