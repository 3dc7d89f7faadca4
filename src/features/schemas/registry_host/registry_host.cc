// The broker that gets a call asks the ACLs and writes the audit trail. The leader only applies the
// caller's rights to what the state adds: lists, ids and references.
#include "registry_host/registry_host.h"

#include <utility>

#include "apis/response_sizes.h"
#include "base/json_text.h"
#include "base/utf8.h"
#include "config/link_settings.h"
#include "config/memory_budget.h"
#include "config/principal.h"
#include "controller_server/admin_changes.h"
#include "metadata/moldau_version.h"
#include "metadata/schemas_topic.h"
#include "registry_host/foreign_ids.h"
#include "registry_host/known_schemas.h"
#include "registry_host/produce_checks.h"
#include "registry_host/registry_leader.h"
#include "registry_host/registry_router.h"
#include "wire/change_schemas_request.h"
#include "wire/change_schemas_response.h"
#include "wire/read_schemas_request.h"
#include "wire/read_schemas_response.h"

namespace moldau::broker {
namespace {

using registry::Right;

// The refusal of a caller who lacks the right; the denial goes to the audit trail.
std::optional<RegistryReply> lacks_right(const ApiContext& shard, const RequestContext& context,
                                         Right right, std::string_view subject) {
  struct Need {
    Operation operation;
    std::string_view name;
  };
  // By Right.
  constexpr std::array<Need, 6> kNeeds{{{},
                                        {Operation::kDescribe, "Describe"},
                                        {Operation::kWrite, "Write"},
                                        {Operation::kAlterConfigs, "AlterConfigs"},
                                        {Operation::kAlter, "Alter"},
                                        {Operation::kClusterAction, "ClusterAction"}}};
  if (right == Right::kNone) return std::nullopt;
  const Need& need = kNeeds.at(std::to_underlying(right));
  const bool of_cluster = right >= Right::kAlterCluster;
  const std::string_view resource = of_cluster ? kClusterResource : registry::topic_of(subject);
  if (shard.authorizer().authorize(context, need.operation,
                                   of_cluster ? ResourceType::kCluster : ResourceType::kTopic,
                                   resource)) {
    return std::nullopt;
  }
  return refused_call(registry::Code::kDenied,
                      context.principal.to_string() + " needs " + std::string(need.name) +
                          " on the " + (of_cluster ? "cluster" : "topic " + std::string(resource)) +
                          ".");
}

void leave_traces(ApiContext& shard, const RequestContext& context,
                  const RegistryQuestion& question, const RegistryReply& reply) {
  if (reply.fate == CallStatus::kDeniedSubject && !reply.subjects.empty()) {
    static_cast<void>(lacks_right(shard, context, Right::kDescribe, reply.subjects.front()));
  } else if (reply.fate == CallStatus::kDeniedCluster) {
    static_cast<void>(lacks_right(shard, context, Right::kAlterCluster, {}));
  }
  AdminChanges changes;
  if (!reply.change.empty()) {
    changes.add(reply.change);
  } else if (reply.fate == CallStatus::kUnknown) {
    changes.add("asked the schema registry to " + question.method + " " + question.target);
    changes.mark_unconfirmed();
  } else {
    return;
  }
  tell(shard.admin_log(), context, changes);
}

// Why some topic takes no records; empty if there is none.
std::string demand_without_registry(const metadata::Image& image) {
  if (image.feature_level(metadata::kMoldauVersionFeature) == 0 ||
      metadata::registry_is_on(image)) {
    return {};
  }
  for (const auto& [resource, values] : image.configs()) {
    for (const char* key : {"moldau.schema.value", "moldau.schema.key"}) {
      const std::string_view demand = config::text_at(*values, key);
      if (resource.type != metadata::ResourceType::kTopic || demand.empty() || demand == "none")
        continue;
      return "It is off, so the topic " + resource.name +
             " cannot check records, and takes none. Set moldau.registry.listener on the brokers, "
             "or unset " +
             key + ".";
    }
  }
  return {};
}

class SchemaRegistry final : public Feature {
 public:
  SchemaRegistry(BrokerServices& broker, std::size_t bytes_max)
      : broker_(&broker),
        status_(std::make_shared<RegistryStatus>(bytes_max / 4 * 3, broker.loop0(),
                                                 broker.config().metadata_log.dir)),
        routers_(broker),
        known_(broker, routers_, bytes_max / 4) {}

  void add_apis(ApiTable& table) override {
    constexpr std::size_t kChangedSchemaBytes = std::size_t{2} << 20;  // a schema with its rules
    table.add(gathering(
        &sizes::at_most<metadata::kRegistryResponseBytesMax>,
        routed(Routing::kEntry,
               by_broker<&serve_call<wire::ReadSchemasRequest, wire::ReadSchemasResponse>>(this))));
    table.add(gathering(
        &sizes::at_most<kChangedSchemaBytes>,
        routed(Routing::kEntry,
               by_broker<&serve_call<wire::ChangeSchemasRequest, wire::ChangeSchemasResponse>>(
                   this))));
  }
  std::unique_ptr<PartitionFeature> for_partitions(ReplicaManager& replicas) override {
    replicas.add_feature(
        make_produce_checks(known_, replicas.loop(), broker_->config().access.acls));
    return make_registry_leaders(replicas, status_);
  }
  rt::Task<std::expected<void, std::string>> start() override {
    const config::BrokerConfig& config = broker_->config();
    if (config.is_broker) co_await status_->witness.load(config.network.registry.has_value());
    co_return {};
  }
  rt::Task<> close() override { co_await status_->witness.renew(); }
  rt::Task<> stop_on_loop(ApiContext* shard) override { co_await routers_.of(*shard).stop(); }
  void check_health(Health& health) const override {
    if (const auto problem = status_->problem.load()) {
      health.add(HealthKind::kRegistryFailed, metadata::kSchemasTopic, *problem);
    }
    if (const std::string why = demand_without_registry(*broker_->image()); !why.empty()) {
      health.add(HealthKind::kRegistryFailed, metadata::kSchemasTopic, why);
    }
  }
  rt::Task<MetricFamilies> metrics() override;

 private:
  template <class Request, class Response>
  static rt::Task<Response> serve_call(SchemaRegistry* self, ApiContext* shard,
                                       RequestContext context, Request request);
  rt::Task<RegistryReply> serve_client(ApiContext* shard, RequestContext context,
                                       RegistryQuestion question);
  rt::Task<RegistryReply> serve_broker(ApiContext* shard, RequestContext context,
                                       RegistryQuestion question, std::string principal,
                                       std::string host);
  void warn_of_ignored_option(rt::Loop& loop, const registry::Call& call);

  BrokerServices* broker_;
  std::shared_ptr<RegistryStatus> status_;  // the partitions outlive the feature
  PerLoop<RegistryRouter> routers_;
  KnownSchemas known_;
  std::array<std::atomic<std::uint64_t>, 3> calls_{};  // by the class of their status
  std::atomic<base::Instant> next_option_warning_{base::Instant()};
};

// Many responses are arrays or numbers, which have no place for a warning. A client may send the
// option with every request, so the log gets one line a minute.
void SchemaRegistry::warn_of_ignored_option(rt::Loop& loop, const registry::Call& call) {
  constexpr std::size_t kQuotedBytesMax = 100;
  const std::string option = call.ignored_option();
  if (option.empty() || loop.now() < next_option_warning_.load()) return;
  next_option_warning_ = loop.now() + std::chrono::minutes(1);
  std::string quoted;
  base::append_json_string(quoted, base::utf8_prefix(option, kQuotedBytesMax));
  LOG_WARN(loop.log(), "registry",
           "the registry ignores the unknown option {option} of a request; check its spelling",
           quoted);
}

template <class Request, class Response>
rt::Task<Response> SchemaRegistry::serve_call(SchemaRegistry* self, ApiContext* shard,
                                              RequestContext context, Request request) {
  auto call = registry::Call::parse(request.method, request.target);
  rt::Bill forwarded;  // goes back to the broker that has the caller
  RegistryReply reply;
  if (!call) {
    reply.response = call.error().response();
  } else if (call->changes() && Request::kApiKey == wire::ApiKey::kReadSchemas) {
    reply = refused_call(registry::Code::kWrongMethod, "A change must come as ChangeSchemas.");
  } else if (request.body.size() > registry::kBodyBytesMax) {
    reply = refused_call(registry::Code::kTooLarge,
                         "The body is over " + std::to_string(registry::kBodyBytesMax) + " bytes.");
  } else {
    RegistryQuestion question{.method = std::move(request.method),
                              .target = std::move(request.target),
                              .body = std::move(request.body),
                              .call = std::move(*call),
                              .caller = std::nullopt};
    if (request.forwarded) {
      reply = co_await self
                  ->serve_broker(shard, std::move(context), std::move(question),
                                 std::move(request.principal), std::move(request.host))
                  .billed_to(&forwarded);
    } else {
      reply = co_await self->serve_client(shard, std::move(context), std::move(question));
    }
  }
  Response response;
  response.status = reply.response.status;
  response.body = base::SharedBytes::copy_of(reply.response.body);
  if (request.forwarded) {
    response.busy_ns = std::chrono::nanoseconds(forwarded.settle()).count();
    response.fate = std::to_underlying(reply.fate);
    response.change = std::move(reply.change);
    response.subjects = std::move(reply.subjects);
  } else {
    ++self->calls_.at(response.status < 400 ? 0 : (response.status < 500 ? 1 : 2));
  }
  co_return response;
}

rt::Task<RegistryReply> SchemaRegistry::serve_client(ApiContext* shard, RequestContext context,
                                                     RegistryQuestion question) {
  const registry::Call& call = question.call;
  if (auto denied = lacks_right(*shard, context, call.right(), call.subject)) co_return *denied;
  warn_of_ignored_option(shard->loop(), call);
  question.caller = context;
  RegistryReply reply;
  if (call.route == registry::Route::kForeignIds) {
    const bool foreign = may_have_foreign_ids(*shard->image(), broker_->cluster_id(),
                                              registry::topic_of(call.subject));
    reply.response.body = foreign ? "true" : "false";
  } else if (call.route == registry::Route::kSchema && !call.is_heavy() &&
             call.option("format") != "resolved" && !call.flag("fetchMaxId")) {
    reply = co_await known_.read_by_id(shard, &question);
  } else {
    const bool waits = call.changes() || !call.flag("noWait");
    const base::Instant now = shard->loop().now();
    reply = co_await routers_.of(*shard).ask(&question, waits ? now + kRegistryPatience : now);
  }
  leave_traces(*shard, context, question, reply);
  co_return reply;
}

rt::Task<RegistryReply> SchemaRegistry::serve_broker(ApiContext* shard, RequestContext context,
                                                     RegistryQuestion question,
                                                     std::string principal, std::string host) {
  if (auto denied = lacks_right(*shard, context, Right::kClusterAction, {})) co_return *denied;
  if (const auto parts = config::parse_principal(principal)) {
    context.principal = {.type = std::string(parts->type), .name = std::string(parts->name)};
    context.peer.host = std::move(host);
    context.forwarded = true;
    (co_await rt::CurrentBill())->owner = shard->owner_of(context.principal);
    question.caller = std::move(context);
  }
  co_return co_await routers_.of(*shard).ask_here(&question);
}

rt::Task<MetricFamilies> SchemaRegistry::metrics() {
  const ImagePtr image = broker_->image();
  if (image == nullptr || !metadata::registry_is_on(*image)) co_return {};
  MetricFamilies families;
  const auto add = [&families](std::string_view name, std::string_view help, auto value) {
    families.push_back({.name = name, .help = help});
    families.back().add({}, value);
  };
  MetricFamily calls{"moldau_registry_calls_total", "Calls of the schema registry from clients."};
  calls.add({{"status", "2xx"}}, calls_[0].load());
  calls.add({{"status", "4xx"}}, calls_[1].load());
  calls.add({{"status", "5xx"}}, calls_[2].load());
  families.push_back(std::move(calls));
  add("moldau_registry_cache_bytes", "Memory of the schemas that this broker has cached.",
      known_.bytes());
  add("moldau_registry_id_skips_total",
      "Times that this broker has skipped ids because _schemas may have lost records.",
      status_->skips.load());
  if (!status_->loaded) co_return families;
  add("moldau_registry_subjects", "Subjects, also softly deleted ones.", status_->subjects.load());
  add("moldau_registry_versions", "Versions, also softly deleted ones.", status_->versions.load());
  add("moldau_registry_bytes", "Memory of the registry's state.", status_->bytes.load());
  add("moldau_registry_bytes_limit",
      "The value of moldau_registry_bytes beyond which the registry takes no new schemas.",
      status_->bytes_max);
  add("moldau_registry_ignored_records",
      "Records of _schemas that are malformed, of an unknown kind or of another context.",
      status_->passed_over.load());
  co_return families;
}

std::size_t registry_share(const BrokerServices& broker) {
  return static_cast<std::size_t>(
      config::limit_for(broker.config().layers, config::MemoryUse::kSchemas, kRegistryBytesMax));
}

}  // namespace

std::size_t built_schema_bytes_max(const BrokerServices& broker) {
  return 2 * registry_share(broker);
}

std::unique_ptr<Feature> make_schema_registry(BrokerServices& broker) {
  return std::make_unique<SchemaRegistry>(broker, registry_share(broker));
}

}  // namespace moldau::broker
