#include "linker/access_copier.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <tuple>
#include <utility>

#include "apis/api_context.h"
#include "base/text.h"
#include "config/principal.h"
#include "links/access_witness.h"
#include "links/description.h"
#include "links/stops.h"
#include "rt/work.h"
#include "security/digest.h"
#include "server/logins.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kAccessStepsInChangeMax = 1'000;
// Each takes some requests to find, so a pass gives up on a stage after so many.
constexpr int kRefusedItemsMax = 4;
constexpr base::Duration kAccessRetry = std::chrono::seconds(10);
constexpr int kOutdatedPassesUntold = 3;

// A user of the source with such a name would get what this cluster's files give that name.
std::set<links::AccessId> reserved_users(const LocalCluster& local_cluster) {
  std::set<links::AccessId> ids;
  const auto add = [&ids](std::string name) {
    ids.insert(links::id_of(metadata::UserItem{.name = std::move(name)}));
  };
  for (const std::string& principal : local_cluster.broker().config().access.super_users) {
    const auto parts = config::parse_principal(principal);
    if (parts && parts->type == config::kUserType) add(std::string(parts->name));
  }
  for (const wire::PlainUser& user : local_cluster.broker().shard(0).logins().plain_users())
    add(user.name);
  return ids;
}

// As after a restore from a backup, which brings back old ACLs and passwords too.
bool has_lost_records(const metadata::Image& image, const links::LinkSpec& link) {
  for (const links::LocalTopic& topic : links::topics_of_link(image, link.name)) {
    for (const links::StoredNote& stored : links::notes_of(topic, link.name)) {
      if (stored.note.stop && is_loss(stored.note.stop->kind)) return true;
    }
  }
  return false;
}

void leave_steps_out(AccessCopier::Note& note, std::span<const links::AccessStep> steps,
                     std::string problem) {
  for (const links::AccessStep& step : steps) {
    if (step.stage != links::AccessStage::kLedger && !step.after.empty()) --note.copied;
  }
  if (note.problem.empty()) note.problem = std::move(problem);
}

std::string gone_back_text(const links::AccessPlan& plan) {
  return "The source has gone back, as after a restore, so the link does not take " +
         base::counted(plan.outdated.size(), "item that differs there. It is",
                       "items that differ there. They are") +
         " among its conflicts. Change each at the source "
         "again, or make the same change here.";
}

std::string not_taken_text(const LocalCluster::Result& result) {
  return "The controller does not take the changes: " + result.error_message;
}

std::string refused_step(const links::AccessStep& step, const std::string& why) {
  const auto item = metadata::decode_item(step.after.empty() ? step.before : step.after);
  return "This cluster refuses " + (item ? metadata::item_text(*item) : "the link's ledger") +
         ": " + why;
}

}  // namespace

rt::Task<> AccessCopier::copy(client::Cluster* source, links::LinkSpec link,
                              const TopicPlans* topics, const links::LeftOut* left_out) {
  rt::Loop& loop = local_cluster_->loop();
  // A switchover ends with this round, and takes the newest state along.
  bool asks = loop.now() >= ask_at_ ||
              std::ranges::any_of(*topics, [](const auto& one) { return one.second.drained; });
  for (const metadata::AccessKind kind : links::kAccessKinds) {
    if (!link.copies(kind)) source_.erase(kind);
    if (link.copies(kind) && source_.try_emplace(kind).second) asks = true;
  }
  if (source_.empty()) {
    notes_.clear();
    planned_for_.clear();
    outdated_passes_ = 0;
    co_return;
  }
  if (asks) {
    const base::Duration period = co_await ask_for_access(
        source, local_cluster_->broker().cluster_id(),
        links::ledger_settings(*local_cluster_->broker().image(), link.name), &source_);
    ask_at_ = loop.now() + period;
  }
  co_await ask_for_inherited(
      source, links::restored_cluster_id(*local_cluster_->broker().image(), *topics));
  Pass pass{.link = std::move(link),
            .source_id = source->cluster_id(),
            .image = local_cluster_->broker().image()};
  pass.ledger = links::ledger_settings(*pass.image, pass.link.name);
  const std::string_view known = config::text_at(pass.ledger, links::kLedgerSourceSetting);
  const bool same_source = known.empty() || known == pass.source_id;
  co_await decide_following(&pass, topics, left_out, same_source);
  // The next round shows whether the link mirrors. Until then its first notes would mislead.
  const auto starts = [](const auto& one) {
    return one.second.state == wire::link_word::kStarting && !one.second.changes.empty();
  };
  if (!pass.follows && notes_.empty() && std::ranges::any_of(*topics, starts)) co_return;
  std::string inputs = co_await inputs_of(&pass);
  if (inputs == planned_for_ && loop.now() < retry_at_) co_return;
  std::vector<links::AccessStep> steps = co_await plan(&pass);
  if ((!same_source && !pass.follows) || !pass.doubt.empty()) {
    steps.clear();
  } else {
    co_await store_past(&pass);
  }
  for (auto first = steps.begin(); first != steps.end() && !pass.outdated;) {
    const auto last = std::find_if(first, steps.end(), [&first](const links::AccessStep& step) {
      return step.stage != first->stage || step.kind != first->kind;
    });
    co_await take_stage(&pass, std::span(first, last));
    first = last;
  }
  planned_for_ = pass.outdated ? "" : std::move(inputs);
  retry_at_ = pass.failed.empty() ? base::kNever : loop.now() + kAccessRetry;
  outdated_passes_ = pass.outdated ? outdated_passes_ + 1 : 0;
  if (pass.outdated && outdated_passes_ <= kOutdatedPassesUntold) co_return;
  notes_.clear();
  for (auto& [kind, note] : pass.notes) notes_.push_back(std::move(note));
}

std::string AccessCopier::trouble() const {
  for (const Note& note : notes_) {
    if (!note.problem.empty()) return links::access_trouble(note.kind, note.problem);
  }
  return outdated_passes_ > 0 ? "It waits for the controller to store ACLs, quotas or users." : "";
}

// Once is enough, since the source copies nothing more from a cluster that is lost.
rt::Task<> AccessCopier::ask_for_inherited(client::Cluster* source, std::string restored_id) {
  if (restored_id.empty()) co_return;
  for (auto& [kind, access] : source_) {
    if (access.items == nullptr || inherited_[kind]) continue;
    SourceAccesses told{{kind, SourceAccess()}};
    co_await ask_for_access(source, restored_id, {}, &told);
    if (told[kind].items == nullptr) {
      access = {.problem = told[kind].problem};
    } else {
      inherited_[kind] = std::move(told[kind].taken);
      planned_for_.clear();
    }
  }
}

rt::Task<bool> AccessCopier::finds_unknown_copies(const Pass* pass) {
  constexpr auto kUsers = metadata::AccessKind::kUsers;
  // The users that it adopts show nothing afterwards, so all kinds must be known.
  const auto is_known = [](const auto& one) { return one.second.items != nullptr; };
  if (!pass->follows || !source_.contains(kUsers) || !std::ranges::all_of(source_, is_known))
    co_return false;
  const AccessSetPtr here =
      co_await local_cluster_->access().items(&local_cluster_->loop(), pass->image, kUsers);
  co_return co_await rt::run_work(
      local_cluster_->loop(), [here, there = source_.at(kUsers), ledger = pass->ledger,
                               reserved = reserved_users(*local_cluster_)] {
        return links::has_unknown_copies({.source = there.items.get(),
                                          .here = here.get(),
                                          .ledger = links::ledger_in(ledger, kUsers),
                                          .taken = there.taken,
                                          .reserved = reserved});
      });
}

// Its topics show that the source is the writer of what this cluster has. That is not so after a
// promotion here, nor when the source was set up anew. A link without topics follows the cluster
// that it has met first.
rt::Task<> AccessCopier::decide_following(Pass* pass, const TopicPlans* topics,
                                          const links::LeftOut* left_out, bool same_source) {
  const links::SourceIdentityCheck heard = links::check_source_identity(
      *pass->image, pass->link.name, *topics, *left_out,
      config::text_at(pass->ledger, links::kLedgerWitnessesSetting), same_source);
  pass->doubt = heard.doubt;
  const bool has_topics =
      !topics->empty() || !links::topics_of_link(*pass->image, pass->link.name).empty();
  pass->by_id_alone = !has_topics;
  pass->follows = (has_topics ? heard.mirrors && heard.doubt.empty() : same_source) &&
                  !has_lost_records(*pass->image, pass->link);
  pass->anew =
      pass->follows &&
      std::ranges::any_of(source_, [](const auto& one) { return !one.second.taken.empty(); }) &&
      links::replaces_a_writer(*pass->image, pass->link.name, local_cluster_->broker().cluster_id(),
                               pass->source_id);
  if (!pass->follows || !heard.witnesses) co_return;
  std::vector<links::Change> changes = {
      links::access_change(pass->link, pass->ledger, pass->source_id, {})};
  links::set(changes.front(), links::kLedgerWitnessesSetting, *heard.witnesses);
  // If that fails, the next round tries again; a revocation does not wait for it.
  static_cast<void>(co_await local_cluster_->store(std::move(changes)));
}

rt::Task<std::string> AccessCopier::inputs_of(const Pass* pass) {
  std::string inputs = pass->follows ? "follows" : "waits" + pass->doubt;
  if (pass->anew) inputs += " anew";
  for (const auto& [kind, access] : source_) {
    const AccessSetPtr here =
        co_await local_cluster_->access().items(&local_cluster_->loop(), pass->image, kind);
    inputs += std::string(links::name_of(kind)) + access.digest + access.problem + here->digest;
    // The mark of a source that has gone back moves with each response.
    inputs += std::to_string(std::to_underlying(access.past)) + (access.mark.empty() ? "" : "mark");
    if (access.reach) inputs += "reach";
  }
  config::Values ledger = pass->ledger;
  // Each pass stores the reach, which an idle source moves too.
  for (const auto& [kind, access] : source_) ledger.erase(links::reach_setting(kind));
  for (const auto& [name, page] : ledger) inputs += name + page;
  co_return security::digest_of(security::Digest::kSha256, inputs);
}

rt::Task<std::vector<links::AccessStep>> AccessCopier::plan(Pass* pass) {
  std::vector<links::AccessStep> steps;
  const bool adopts = co_await finds_unknown_copies(pass);
  for (const auto& [kind, access] : source_) {
    Note& note = pass->notes[kind];
    note.kind = links::name_of(kind);
    note.waits = !pass->follows;
    note.problem = access.problem.empty() ? pass->doubt : access.problem;
    if (access.items == nullptr) {
      const links::Ledger ledger = links::ledger_in(pass->ledger, kind);
      note.copied = static_cast<std::int32_t>(
          std::ranges::count_if(ledger, [](const auto& one) { return one.second.copied; }));
      // New users must not come without the denials that the source may have for them.
      if (kind == metadata::AccessKind::kAcls) {
        pass->failed.push_back(links::AccessStage::kNewDenials);
      }
      continue;
    }
    const AccessSetPtr here =
        co_await local_cluster_->access().items(&local_cluster_->loop(), pass->image, kind);
    const bool kept_past = access.past == links::SourcePast::kKept;
    const bool gone_back =
        access.past == links::SourcePast::kAnotherLog ? pass->by_id_alone : !kept_past;
    links::AccessSituation situation{
        .kind = kind,
        .source = access.items.get(),
        .here = here.get(),
        .taken = access.taken,
        .reserved = reserved_users(*local_cluster_),
        .anew = pass->anew,
        .follows = pass->follows,
        .gone_back = gone_back,
        .inherited = inherited_[kind],
        .adopts = adopts,
        .formerly = links::formerly_taken_from(*pass->image, pass->source_id, kind)};
    links::AccessPlan planned = co_await rt::run_work(
        local_cluster_->loop(), [with = std::move(situation), ledger = pass->ledger,
                                 kept = std::pair(access.items, here)]() mutable {
          with.ledger = links::ledger_in(ledger, with.kind);
          with.outdated = links::outdated_in(ledger, with.kind);
          return links::plan_access(with);
        });
    pass->past.merge(links::outdated_pages(pass->ledger, kind, planned.outdated));
    // Only a link that follows finds out what is outdated. Until then it needs the old mark.
    if (!access.mark.empty() && (kept_past || pass->follows)) {
      pass->past[links::mark_setting(kind)] = access.mark;
    }
    if (access.reach) {
      pass->past[links::reach_setting(kind)] =
          kept_past || pass->follows ? access.reach->mark() : access.reach->mark_of_loss();
    }
    if (pass->follows && !planned.outdated.empty()) note.problem = gone_back_text(planned);
    note.copied = static_cast<std::int32_t>(planned.copied);
    note.conflict_count = static_cast<std::int32_t>(planned.conflict_count);
    note.conflicts = std::move(planned.conflicts);
    note.revoked = std::move(planned.revoked);
    std::ranges::move(planned.steps, std::back_inserter(steps));
  }
  std::ranges::sort(steps, {}, [](const links::AccessStep& step) {
    return std::tuple(step.stage, step.kind, step.id);
  });
  co_return steps;
}

// It comes before the steps: a restore that takes back what they store must not pass for a change.
rt::Task<> AccessCopier::store_past(Pass* pass) {
  if (pass->past.empty()) co_return;
  std::vector<links::Change> changes = {
      links::past_change(pass->link, pass->ledger, pass->source_id, pass->past)};
  const std::vector<LocalCluster::Result> results =
      co_await local_cluster_->store(std::move(changes));
  const LocalCluster::Result& result = results.front();
  if (is_transient(result)) {
    pass->outdated = true;
    for (auto& [kind, note] : pass->notes) leave_steps_out(note, {}, not_taken_text(result));
  } else if (result.error_code != wire::ErrorCode::kNone) {
    // A cluster whose metadata is full must still revoke.
    pass->failed.push_back(links::AccessStage::kLedger);
  } else {
    for (auto& [kind, access] : source_) {
      if (!pass->past.contains(links::mark_setting(kind))) continue;
      access.mark.clear();
      // `past` holds until the source has judged the stored mark, since the image here may lag.
      if (access.past != links::SourcePast::kKept) ask_at_ = local_cluster_->loop().now();
    }
  }
}

// A change that is refused is halved until the item is found that causes it; the others go on.
rt::Task<> AccessCopier::take_stage(Pass* pass, std::span<const links::AccessStep> steps) {
  const links::AccessStage stage = steps.front().stage;
  Note& note = pass->notes[steps.front().kind];
  if (std::ranges::any_of(pass->failed,
                          [stage](links::AccessStage one) { return waits_for(stage, one); })) {
    co_return leave_steps_out(note, steps,
                              "What would allow more waits until the ACLs are copied.");
  }
  std::size_t size = kAccessStepsInChangeMax;
  for (int refused = 0; !steps.empty() && refused < kRefusedItemsMax;) {
    const auto some = steps.first(std::min(size, steps.size()));
    const std::vector<links::Change> changes = {
        links::access_change(pass->link, pass->ledger, pass->source_id, some)};
    const std::vector<LocalCluster::Result> results = co_await local_cluster_->store(changes);
    const LocalCluster::Result& result = results.front();
    if (is_transient(result)) {
      pass->outdated = true;
      co_return leave_steps_out(note, steps, not_taken_text(result));
    }
    if (result.error_code == wire::ErrorCode::kNone) {
      for (const auto& page : changes.front().settings) {
        pass->ledger[page.name] = page.value.value_or("");
      }
      size = std::min(2 * size, kAccessStepsInChangeMax);
    } else if (some.size() > 1) {
      size = some.size() / 2;
      continue;
    } else {
      ++refused;
      pass->failed.push_back(stage);
      leave_steps_out(note, some, refused_step(some.front(), result.error_message));
    }
    steps = steps.subspan(some.size());
  }
  leave_steps_out(note, steps, "");
}

}  // namespace moldau::linker
