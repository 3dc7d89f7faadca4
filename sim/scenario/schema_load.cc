#include "sim/scenario/schema_load.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <boost/json.hpp>
#include <fmt/core.h>

#include "rt/sleep.h"
#include "schema_client/cluster_registry.h"
#include "sim/scenario/errand.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSchemaClients = 2;
constexpr std::uint64_t kSchemaSubjects = 3;
constexpr std::uint64_t kIdsOfProgress = 3;
constexpr base::Duration kSchemaCallTimeout = 4s;

// Each has one field with a default, so each is compatible with all others.
std::string registration_body(const std::string& field) {
  const std::string schema = R"({"type":"record","name":"Bet","fields":[{"name":")" + field +
                             R"(","type":"long","default":0}]})";
  return boost::json::serialize(boost::json::object{{"schema", schema}});
}

// Null for what is no JSON, or lacks that path.
boost::json::value json_at(const boost::json::value& value, std::string_view pointer) {
  boost::json::error_code absent;
  const boost::json::value* found = value.find_pointer(pointer, absent);
  return found == nullptr ? boost::json::value() : *found;
}

boost::json::value json_of(std::string_view text) {
  boost::json::error_code malformed;
  return boost::json::parse(text, malformed);
}

std::string json_text_at(const boost::json::value& value, std::string_view pointer) {
  const boost::json::value found = json_at(value, pointer);
  return found.is_string() ? found.get_string().c_str() : "";
}

// What the response lacks is empty or 0. The name of its field stands for the schema.
Registration registration_in(const boost::json::value& response) {
  const boost::json::value id = json_at(response, "/id");
  return {.subject = json_text_at(response, "/subject"),
          .id = id.is_int64() ? id.get_int64() : 0,
          .schema = json_text_at(json_of(json_text_at(response, "/schema")), "/fields/0/name")};
}

rt::Task<client::ClientResult<std::string>> list_schemas(client::Cluster* cluster) {
  schema_client::ClusterRegistry registry(*cluster, 1min);
  auto body = co_await registry.body_of({.target = "/schemas"});
  if (!body) co_return client::fail(client::ClientErrorKind::kBroker, body.error().message);
  co_return std::move(*body);
}

}  // namespace

SchemaLoad::SchemaLoad(ClusterWorld& world, base::Rng rng)
    : world_(&world),
      rng_(rng),
      ledger_(world.trial().problems()),
      clients_(&world.trial().world().add_node({.name = "schema-clients", .loops = 1})),
      scope_(clients_->loop(0)) {}

SchemaLoad::~SchemaLoad() { clients_->crash(CrashKind::kProcess); }

void SchemaLoad::start(const client::ClusterOptions& options) {
  for (std::size_t i = 0; i < kSchemaClients; ++i) {
    ++running_;
    scope_.spawn(work(options, true, rng_.fork()));
  }
}

void SchemaLoad::start_reader(const client::ClusterOptions& options) {
  ++running_;
  scope_.spawn(work(options, false, rng_.fork()));
}

bool SchemaLoad::progress() {
  const std::uint64_t wanted = new_ids_ + kIdsOfProgress;
  return world_->trial().run_until([&] { return new_ids_ >= wanted; }, kProgressLimit,
                                   "the registry takes no schemas");
}

bool SchemaLoad::stop() {
  stopping_ = true;
  const bool stopped = world_->trial().run_until([this] { return running_ == 0; }, kProgressLimit,
                                                 "the clients of the registry do not end");
  stopping_ = false;
  return stopped;
}

std::optional<std::size_t> SchemaLoad::verify(const client::ClusterOptions& options) {
  const auto body = demand_errand(*world_, options, "listing the schemas", &list_schemas);
  if (!body) return std::nullopt;
  std::vector<Registration> all;
  const boost::json::value list = json_of(*body);
  if (list.is_array()) {
    for (const boost::json::value& one : list.get_array()) all.push_back(registration_in(one));
  }
  const std::size_t given_up = ledger_.listed(all);
  return world_->trial().problems().empty() ? std::optional(given_up) : std::nullopt;
}

// Each call has a client of its own, so that it goes to any broker.
rt::Task<> SchemaLoad::work(client::ClusterOptions options, bool at_writer, base::Rng rng) {
  while (!stopping_) {
    client::Cluster cluster(scope_.loop(), options);
    schema_client::ClusterRegistry registry(cluster, kSchemaCallTimeout);
    if (at_writer && rng.chance(2, 3)) {
      co_await register_one(&registry, &rng);
    } else {
      co_await read_one(&registry, at_writer, &rng);
    }
    co_await cluster.close();
    co_await rt::sleep_for(scope_.loop(), up_to(rng, 800ms));
  }
  --running_;
}

rt::Task<> SchemaLoad::register_one(schema_client::Registry* registry, base::Rng* rng) {
  const bool is_new = schemas_ == 0 || rng->chance(3, 4);
  Registration sent{.subject = fmt::format("subject{}", rng->below(kSchemaSubjects)),
                    .schema = fmt::format("f{}", is_new ? schemas_++ : rng->below(schemas_))};
  const auto body =
      co_await registry->body_of({.method = "POST",
                                  .target = schema_client::subject_path(sent.subject) + "/versions",
                                  .body = registration_body(sent.schema)});
  if (body) {
    sent.id = registration_in(json_of(*body)).id;
    ledger_.acknowledged(sent);
    if (is_new) ++new_ids_;
  } else if (body.error().kind != schema_client::ErrorKind::kAway) {
    world_->trial().problems().add("the schema " + sent.schema +
                                   " is refused: " + body.error().message);
  }
}

rt::Task<> SchemaLoad::read_one(schema_client::Registry* registry, bool at_writer, base::Rng* rng) {
  const std::vector<Registration>& known = ledger_.registrations();
  if (known.empty()) co_return;
  // The newest is the one that a broker may not have yet.
  const std::int64_t id = (rng->chance(1, 2) ? known.back() : known[rng->below(known.size())]).id;
  const auto body = co_await registry->body_of({.target = fmt::format("/schemas/ids/{}", id)});
  if (body) {
    ledger_.served(id, registration_in(json_of(*body)).schema);
  } else if (body.error().kind == schema_client::ErrorKind::kUnknown) {
    if (at_writer) ledger_.unknown(id);
  } else if (body.error().kind != schema_client::ErrorKind::kAway) {
    world_->trial().problems().add(
        fmt::format("the id {} cannot be read: {}", id, body.error().message));
  }
}

}  // namespace moldau::sim
