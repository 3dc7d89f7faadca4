// Who may ask for a cut, and what they see of it.
#include "cuts/cuts.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "apis/match_names.h"
#include "apis/may.h"
#include "apis/response_sizes.h"
#include "apis/security/residency_gate.h"
#include "base/hash.h"
#include "base/result.h"
#include "cuts/taker.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "wire/frame.h"
#include "wire/take_cut_request.h"
#include "wire/take_cut_response.h"

namespace moldau::cuts {
namespace {

// So one client cannot fill the taker's queue, in which the links and the backup wait too.
constexpr std::size_t kAskersOfPrincipalMax = 16;

class NodeCuts final : public Cuts {
 public:
  explicit NodeCuts(broker::BrokerServices& node) : node_(&node), taker_(node) {}

  void add_apis(broker::ApiTable& table) override;
  void stop() override { taker_.stop(); }
  rt::Task<Result<Taken>> take(Question question) override;
  rt::Task<Result<Taken>> take_for(std::string principal, Question question);
  void set_mirrored(MirroredCuts& mirrored) override { mirrored_ = &mirrored; }

 private:
  broker::BrokerServices* node_;
  Taker taker_;
  MirroredCuts* mirrored_ = nullptr;
  std::multiset<std::string> askers_;
};

rt::Task<Result<Taken>> NodeCuts::take_for(std::string principal, Question question) {
  if (askers_.count(principal) >= kAskersOfPrincipalMax) {
    co_return std::unexpected(Failure{.why = principal + " asks this broker for too many at once"});
  }
  const auto asker = askers_.insert(std::move(principal));
  Result<Taken> taken = co_await take(std::move(question));
  askers_.erase(asker);
  co_return taken;
}

rt::Task<Result<Taken>> NodeCuts::take(Question question) {
  if (!node_->serving()) co_return std::unexpected(Failure{.why = "the broker does not serve"});
  const std::set<base::TopicId> distinct(question.topics.begin(), question.topics.end());
  question.topics.assign(distinct.begin(), distinct.end());
  Taken taken;
  if (mirrored_ != nullptr) taken = CO_TRY(co_await mirrored_->stored_cut(question.topics));
  wire::Cut stored = std::exchange(taken.cut, std::nullopt).value_or(wire::Cut());
  if (!question.with_groups) stored.groups.clear();
  taken.cut = CO_TRY(co_await taker_.take(std::move(question), std::move(stored)));
  if (taken.cut) taken.cut->time = taken.cut->time - taken.age.count();
  co_return taken;
}

rt::Task<Result<std::vector<std::size_t>>> matching_names(broker::ApiContext* shard,
                                                          std::string expression,
                                                          std::vector<std::string_view> names) {
  if (expression.empty() || names.empty()) co_return std::vector<std::size_t>();
  auto chosen =
      co_await broker::match_names(&shard->loop(), {.expression = expression,
                                                    .names = names,
                                                    .turns = &shard->pattern_turns(),
                                                    .stop = rt::StopToken(shard->matching())});
  if (chosen) co_return std::move(*chosen);
  co_return std::unexpected(Failure{.error = wire::ErrorCode::kInvalidRegularExpression,
                                    .why = "a pattern cannot be used: " + chosen.error()});
}

// A link has been told of a refusal when it visited, so this leaves no entry in the audit log.
rt::Task<Result<std::vector<base::TopicId>>> chosen_topics(broker::ApiContext* shard,
                                                           const broker::RequestContext* context,
                                                           const wire::TakeCutRequest* request,
                                                           broker::ImagePtr image) {
  const std::set<base::TopicId> skipped(request->skipped.begin(), request->skipped.end());
  std::vector<std::string_view> names;
  for (const auto& [name, id] : image->topic_names()) {
    if (!name.starts_with("__") && !skipped.contains(id)) names.emplace_back(name);
  }
  const auto matches = CO_TRY(co_await matching_names(shard, request->pattern, names));
  std::vector<base::TopicId> topics = request->topics;
  for (const std::size_t i : matches) topics.push_back(image->topic(names[i])->id);
  const broker::ResidencyGate gate(*shard, *context, *image);
  std::erase_if(topics, [&](const base::TopicId& id) {
    const metadata::Topic* topic = image->topic(id);
    if (topic == nullptr) return true;
    const std::string_view name = topic->name.view();
    return name == broker::kOffsetsTopic ||
           !shard->authorizer().allows(*context, broker::Operation::kRead,
                                       broker::ResourceType::kTopic, name) ||
           !gate.refusal(name).empty();
  });
  co_return topics;
}

rt::Task<Result<void>> keep_chosen_groups(broker::ApiContext* shard,
                                          const broker::RequestContext* context,
                                          std::string expression, wire::Cut* cut) {
  std::vector<wire::Cut::Group> all = std::exchange(cut->groups, {});
  std::erase_if(all, [&](const auto& one) { return !may_see(*shard, *context, one.group_id); });
  std::vector<std::string_view> names;
  names.reserve(all.size());
  for (const wire::Cut::Group& group : all) names.push_back(group.group_id.view());
  const auto chosen =
      CO_TRY(co_await matching_names(shard, std::move(expression), std::move(names)));
  for (const std::size_t i : chosen) cut->groups.push_back(std::move(all[i]));
  co_return Result<void>();
}

rt::Task<Result<wire::TakeCutResponse>> cut_for(NodeCuts* cuts, broker::ApiContext* shard,
                                                broker::RequestContext context,
                                                wire::TakeCutRequest request) {
  // A cut that was taken for another pattern lacks groups.
  base::Fnv64 hash;
  hash.add(request.groups);
  const auto of_pattern = static_cast<std::int64_t>(hash.value());
  const broker::ImagePtr image = shard->broker().image();
  const auto topics = CO_TRY(co_await chosen_topics(shard, &context, &request, image));
  Question question{.topics = topics,
                    .with_groups = !request.groups.empty(),
                    .known_stamp = request.known_stamp ^ of_pattern};
  Taken taken =
      CO_TRY(co_await rt::call(shard->loop(), shard->broker().loop0(),
                               cuts->take_for(context.principal.to_string(), std::move(question))));
  if (!taken.cut) co_return wire::TakeCutResponse{.age_ms = taken.age};
  wire::Cut cut = std::move(*taken.cut);
  cut.stamp ^= of_pattern;
  // A transaction in the cut may have written a topic that this broker did not know before.
  if (const broker::ImagePtr now = shard->broker().image();
      !now->topic_names().same_as(image->topic_names())) {
    const auto again = CO_TRY(co_await chosen_topics(shard, &context, &request, now));
    if (again != topics)
      co_return std::unexpected(Failure{.why = "a topic has just been created or deleted"});
  }
  CO_TRY(co_await keep_chosen_groups(shard, &context, std::move(request.groups), &cut));
  const auto bytes = wire::encoded(cut, 0);
  if (!bytes) co_return std::unexpected(Failure{.why = "a name or a text in it is too long"});
  co_return wire::TakeCutResponse{.age_ms = taken.age, .cut = bytes->flatten()};
}

rt::Task<wire::TakeCutResponse> handle_take_cut(NodeCuts* cuts, broker::ApiContext* shard,
                                                broker::RequestContext context,
                                                wire::TakeCutRequest request) {
  auto response = co_await cut_for(cuts, shard, std::move(context), std::move(request));
  if (response) co_return std::move(*response);
  co_return wire::TakeCutResponse{.error_code = response.error().error,
                                  .error_message = std::move(response.error().why)};
}

rt::Task<Report> handle_step_cut(broker::ApiContext* shard, broker::RequestContext context,
                                 wire::StepCutRequest request) {
  if (!shard->authorizer().authorize(context, broker::Operation::kClusterAction,
                                     broker::ResourceType::kCluster, broker::kClusterResource)) {
    co_return Report{.error_code = wire::ErrorCode::kClusterAuthorizationFailed,
                     .error_message = "its taker lacks cluster-action"};
  }
  co_return co_await take_step(shard, std::move(request));
}

void NodeCuts::add_apis(broker::ApiTable& table) {
  const auto cut_bytes = [](broker::ApiContext& shard, const broker::Request& request) {
    return broker::sizes::of_topics(shard, request) + broker::sizes::of_groups(shard, request);
  };
  table.add(
      gathering(cut_bytes, copying_no_names(routed(broker::Routing::kEntry,
                                                   broker::by_broker<&handle_take_cut>(this)))));
  table.add(routed(broker::Routing::kEntry, broker::by_broker<&handle_step_cut>()));
}

}  // namespace

std::unique_ptr<Cuts> make_cuts(broker::BrokerServices& node) {
  return std::make_unique<NodeCuts>(node);
}

}  // namespace moldau::cuts
