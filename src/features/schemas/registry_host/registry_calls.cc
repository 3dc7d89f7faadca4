// How the leader serves a call.
#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "apis/on_partition.h"
#include "base/text.h"
#include "config/link_filling.h"
#include "metadata/rack_rules.h"
#include "metadata/schemas_topic.h"
#include "registry_host/registry_host.h"
#include "registry_host/registry_leader.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// Below the silence after which a broker gives up its connection. That broker asks again.
constexpr base::Duration kLeaderPatience = std::chrono::seconds(4);

// Whether no record that has yet to arrive can prove the response wrong.
bool holds_for_part_of_log(const registry::Call& call, const RegistryReply& reply) {
  using enum registry::Route;
  constexpr std::array kRoutes{kRoot,       kTypes,  kContexts, kSchema,
                               kSchemaText, kLookUp, kMode,     kRegister};
  return reply.failed() || !reply.change.empty() ||
         (reply.response.status == 200 && std::ranges::find(kRoutes, call.route) != kRoutes.end());
}

}  // namespace

rt::Task<RegistryReply> RegistryLeader::serve(ApiContext* shard, const RegistryQuestion* question) {
  start();
  const Visit visit{.shard = shard,
                    .question = question,
                    .term = term_,
                    .deadline = shard->loop().now() + kLeaderPatience};
  if (!leads()) co_return not_ready(visit);
  // Asked first: the mark may go while the call waits for a replay that ends too early.
  const bool filling = config::is_filling(
      shard->image()->configs(metadata::ResourceType::kTopic, metadata::kSchemasTopic));
  RegistryReply reply = co_await (question->call.changes() ? change(visit) : read(visit));
  if (!filling || holds_for_part_of_log(question->call, reply)) co_return reply;
  co_return not_done(
      "The topic _schemas is a mirror that is not whole yet. Run moldau link describe to see how "
      "far it is.");
}

rt::Task<RegistryReply> RegistryLeader::read(Visit visit) {
  const RegistryQuestion* question = visit.question;
  // A new leader's high watermark lags behind what the old one has acknowledged.
  const replica::Replica& replica = *partition_->replica();
  const base::Offset end =
      std::max(replica.high_watermark(), std::min(replica.epoch_start(), replica.log_end()));
  if (!co_await wait_for_replay(visit, end)) co_return not_ready(visit);
  registry::Outcome outcome = co_await decide(visit);
  // What an id means is the same under every leader.
  const bool found_by_id =
      question->call.route == registry::Route::kSchema && outcome.response.status == 200;
  RegistryReply reply = reply_of(*visit.shard, *question, outcome);
  if (found_by_id) co_return reply;
  co_return co_await confirmed(visit, std::move(reply));
}

rt::Task<bool> RegistryLeader::wait_for_replay(Visit visit, base::Offset end) {
  while (lasts(visit.term) && replayed_ < std::max(end, base::Offset(0))) {
    if (!load_error_.empty() || replicas_->loop().now() >= visit.deadline) co_return false;
    co_await progress_.wait(visit.deadline);
  }
  co_return lasts(visit.term);
}

std::string RegistryLeader::lack_of_replicas() const {
  const ImagePtr image = replicas_->image();
  const metadata::Topic* topic = image->topic(partition_->id().topic_id);
  const auto* now = topic == nullptr ? nullptr : topic->partitions.find(partition_->id().partition);
  if (now == nullptr) return {};
  const metadata::Minimum wanted =
      metadata::minimum_of(*image, topic->name.view(), partition_->config());
  const metadata::RackOf racks = metadata::racks_in(*image);
  const metadata::Spread in_sync = metadata::spread_of(now->isr.span(), racks);
  if (metadata::can_commit(in_sync, wanted.capped_at(now->replicas.size()))) return {};
  std::string absent;
  for (const base::BrokerId replica : now->replicas) {
    if (std::ranges::find(now->isr, replica) != now->isr.end()) continue;
    base::append_listed(absent, std::to_string(replica.value()));
  }
  const std::string shortage = metadata::rack_shortage(now->isr.span(), racks, wanted);
  return fmt::format(
      "The topic _schemas has {}. Start the brokers that are not in sync ({}), or run moldau "
      "check.",
      shortage.empty() ? fmt::format("fewer in-sync replicas than min.insync.replicas, which is {}",
                                     wanted.replicas)
                       : "in-sync replicas " + shortage,
      absent);
}

RegistryReply RegistryLeader::not_ready(const Visit& visit) const {
  if (!lasts(visit.term)) return not_done("The leader of _schemas is changing.");
  if (!load_error_.empty()) {
    return refused_call(registry::Code::kStoreFailed,
                        "The registry cannot read _schemas: " + load_error_);
  }
  if (std::string lack = lack_of_replicas(); !lack.empty()) return not_done(std::move(lack));
  return not_done("The leader of _schemas is still reading it, or waits for its followers.");
}

rt::Task<registry::Outcome> RegistryLeader::decide(Visit visit) {
  const RegistryQuestion* question = visit.question;
  const std::shared_ptr<const registry::State> state = state_;
  rt::Bill* bill = co_await rt::CurrentBill();
  const base::PoolLevel level{state->bytes(), status_->bytes_max};
  // A read must not show the reserve a change that is not counted for its owner yet.
  const base::PoolOwner owner = rt::owner_of(question->call.changes() ? bill : nullptr);
  registry::Circumstances circumstances{
      .read_only = read_only(),
      .bytes_max = std::min(level.max, level.used + reserve_.room(owner, level)),
      .built_bytes_max = built_schema_bytes_max(visit.shard->broker()),
      .chance = replicas_->loop().rng().next(),
      .may_see = {}};
  const auto respond = [&state, question, &circumstances] {
    return registry::respond(*state, question->call, question->body.text(), circumstances);
  };
  if (!question->call.is_heavy()) {
    circumstances.may_see = [&visit](std::string_view subject) {
      return sees_subject(*visit.shard, *visit.question, subject);
    };
    const base::Duration began = Quotas::clock(replicas_->loop());
    registry::Outcome outcome = respond();
    if (bill != nullptr) bill->add(Quotas::clock(replicas_->loop()) - began);
    co_return outcome;
  }
  const auto turn = co_await heavy_turns_.take();
  static_cast<void>(co_await readers_.acquire(1));
  registry::Outcome outcome = co_await rt::run_work(replicas_->loop(), respond);
  readers_.release(1);
  if (state == state_ && !outcome.learned.empty()) learned_ = std::move(outcome.learned);
  if (readers_.available() == kHeavyCallsMax && state_ != nullptr) {
    state_->remember(std::exchange(learned_, {}));
  }
  co_return outcome;
}

// A deposed leader would say that a new id is unknown, or that an old version is the latest.
rt::Task<RegistryReply> RegistryLeader::confirmed(Visit visit, RegistryReply reply) {
  if (!lasts(visit.term)) co_return not_ready(visit);
  if (co_await may_be_deposed(visit.shard, partition_) || !lasts(visit.term)) {
    co_return not_done("The leader of _schemas cannot confirm that it still leads.");
  }
  co_return reply;
}

rt::Task<RegistryReply> RegistryLeader::change(Visit visit) {
  RegistryReply reply;
  {
    const auto turn = co_await changing_.take();
    if (!lasts(visit.term)) co_return not_ready(visit);
    if (replicas_->loop().now() >= visit.deadline) {
      co_return not_done("The leader of _schemas is busy with other changes.");
    }
    const base::Offset end = partition_->replica()->log_end();
    if (!co_await wait_for_replay(visit, end)) co_return not_ready(visit);
    registry::Outcome outcome = co_await decide(visit);
    reply = reply_of(*visit.shard, *visit.question, outcome);
    if (reply.fate == CallStatus::kDecided && !outcome.records.empty()) {
      if (!lasts(visit.term) || replayed_ != end || partition_->replica()->log_end() != end ||
          !read_only().empty()) {
        co_return not_done("The topic _schemas has changed meanwhile.");
      }
      // Once it is appended, a change that its caller has given up on is made later.
      if (std::string lack = lack_of_replicas(); !lack.empty()) co_return not_done(std::move(lack));
      if (may_be_behind_store() && !std::exchange(change_waits_, true)) changed_.notify_all();
      if (ids_need_record()) co_return not_done("The topic _schemas takes no records at present.");
      const base::PoolLevel before{state_->bytes(), status_->bytes_max};
      const auto appended = append(outcome.records);
      if (!appended) co_return append_refused(appended.error());
      // It has waited for its turn, and for a worker; the commit gets time of its own.
      visit.deadline = std::max(visit.deadline, replicas_->loop().now() + (kLeaderPatience / 2));
      if (!outcome.warning.empty()) {
        LOG_WARN(replicas_->loop().log(), "registry",
                 "a new schema of subject {subject}: {warning}", visit.question->call.subject,
                 outcome.warning);
      }
      if (co_await wait_for_replay(visit, *appended)) {
        const base::PoolOwner owner = rt::owner_of(co_await rt::CurrentBill());
        reserve_.took(owner, std::max(state_->bytes(), before.used) - before.used, before);
        reserve_.gave_back(owner, before.used - std::min(state_->bytes(), before.used));
        co_return reply;
      }
      co_return outcome_unknown("The replicas of _schemas have not confirmed the change.");
    }
  }
  co_return co_await confirmed(visit, std::move(reply));
}

RegistryReply RegistryLeader::append_refused(wire::ErrorCode error) const {
  if (error == wire::ErrorCode::kMessageTooLarge) {
    return refused_call(registry::Code::kSchemaTooLarge,
                        "The change is larger than max.message.bytes of _schemas, which is " +
                            std::to_string(partition_->config().message_bytes_max) + ". Raise it.");
  }
  return not_done("The topic _schemas takes no records at present (" + std::string(name(error)) +
                  "). Run moldau check.");
}

}  // namespace moldau::broker
