#include "registry_host/known_schemas.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "registry/bundle.h"
#include "registry_host/registry_host.h"
#include "rt/call.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// A produce waits for it.
constexpr base::Duration kSchemaFetchPatience = std::chrono::seconds(2);
constexpr std::size_t kCachedSchemaOverhead = 320;

bool serves_in_outage(const SchemaCache::Entry& entry, base::Instant now) {
  return entry != nullptr && now - entry->confirmed < kSchemaOutageTimeMax;
}

// A schema that counts in `alive` for as long as anybody holds it.
class CountedSchema {
 public:
  CountedSchema(KnownSchema known, std::size_t bytes,
                std::shared_ptr<std::atomic<std::size_t>> alive)
      : known_(std::move(known)), bytes_(bytes), alive_(std::move(alive)) {
    *alive_ += bytes_;
  }
  CountedSchema(const CountedSchema&) = delete;
  CountedSchema& operator=(const CountedSchema&) = delete;
  ~CountedSchema() { *alive_ -= bytes_; }

  [[nodiscard]] const KnownSchema& known() const { return known_; }

 private:
  KnownSchema known_;
  std::size_t bytes_;
  std::shared_ptr<std::atomic<std::size_t>> alive_;
};

}  // namespace

KnownSchemas::KnownSchemas(BrokerServices& broker, PerLoop<RegistryRouter>& routers,
                           std::size_t bytes_max)
    : broker_(&broker),
      routers_(&routers),
      parsed_(bytes_max / 4 * 3),
      responses_(bytes_max / 4),
      parsing_(broker.loop0()),
      alive_bytes_(std::make_shared<std::atomic<std::size_t>>(0)) {}

KnownSchemaPtr KnownSchemas::cached(const serde::SchemaName& name, base::Instant now) {
  const SchemaCache::Entry entry = parsed_.find(name);
  return entry != nullptr && now < entry->due ? entry->known : nullptr;
}

rt::Task<> KnownSchemas::keep(rt::Loop* loop, SchemaCache* cache, CachedSchema entry) {
  const serde::SchemaName name = entry.name;
  SchemaCache::Entry shared;
  if (entry.body != nullptr) shared = std::make_shared<const CachedSchema>(std::move(entry));
  co_await rt::call(*loop, broker_->loop0(), cache->put(name, std::move(shared)));
}

rt::Task<std::expected<KnownSchemaPtr, std::string>> KnownSchemas::fetch(rt::Loop* loop,
                                                                         serde::SchemaName name) {
  RegistryQuestion question;
  question.method = "GET";
  question.target = registry::bundle_target(name);
  question.call.route = registry::Route::kBundle;
  question.call.schema = name;
  SchemaCache::Entry old = parsed_.find(name);
  const bool has_spare = serves_in_outage(old, loop->now());
  RegistryReply reply =
      co_await routers_->of(broker_->shard(loop->index()))
          .ask(&question, loop->now() + (has_spare ? base::Duration(0) : kSchemaFetchPatience));
  CachedSchema entry = old == nullptr ? CachedSchema() : *old;
  entry.name = name;
  if (reply.response.status == 404) {
    entry.body = nullptr;
    if (old != nullptr) co_await keep(loop, &parsed_, std::move(entry));
    co_return nullptr;
  }
  if (reply.response.status != 200) {
    // Its subjects may be outdated, so it serves only the records that it lets pass.
    entry.due = loop->now() + kSchemaTrustTime;
    if (has_spare && reply.response.status != 501) co_await keep(loop, &parsed_, std::move(entry));
    co_return std::unexpected(registry::message_of(reply.response));
  }
  entry.confirmed = loop->now();
  entry.due = entry.confirmed + kSchemaTrustTime;
  if (old == nullptr || *old->body != reply.response.body) {
    old = nullptr;
    entry.known = nullptr;
    entry.body = std::make_shared<const std::string>(std::move(reply.response.body));
    co_return co_await rt::call(*loop, broker_->loop0(), parse_and_keep(std::move(entry)));
  }
  const KnownSchemaPtr known = entry.known;
  co_await keep(loop, &parsed_, std::move(entry));
  co_return known;
}

rt::Task<std::expected<KnownSchemaPtr, std::string>> KnownSchemas::parse_and_keep(
    CachedSchema entry) {
  rt::Loop& loop = broker_->loop0();
  const auto turn = co_await parsing_.lock();
  if (const auto kept = parsed_.find(entry.name); kept != nullptr && *kept->body == *entry.body) {
    co_return kept->known;
  }
  // A batch that fails lets go of its schemas, so others get on.
  if (const std::size_t most = built_schema_bytes_max(*broker_);
      *alive_bytes_ > parsed_.bytes() + most) {
    co_return std::unexpected(
        fmt::format("The batches that this broker checks hold more than {} bytes of parsed "
                    "schemas. Put fewer schemas into a batch, or give the broker more memory.",
                    most));
  }
  registry::Bundle bundle =
      co_await rt::run_work(loop, [body = entry.body] { return registry::parse_bundle(*body); });
  entry.bytes = kCachedSchemaOverhead + entry.body->size() + bundle.heap_bytes;
  const auto counted = std::make_shared<const CountedSchema>(
      KnownSchema{.schema = std::move(bundle.schema), .subjects = std::move(bundle.subjects)},
      entry.bytes, alive_bytes_);
  const KnownSchemaPtr known(counted, &counted->known());
  entry.known = known;
  co_await keep(&loop, &parsed_, std::move(entry));
  co_return known;
}

rt::Task<RegistryReply> KnownSchemas::read_by_id(ApiContext* shard,
                                                 const RegistryQuestion* question) {
  rt::Loop& loop = shard->loop();
  const SchemaCache::Entry old = responses_.find(question->call.schema);
  const bool has_spare = serves_in_outage(old, loop.now()) &&
                         std::ranges::any_of(old->known->subjects, [&](const std::string& subject) {
                           return sees_subject(*shard, *question, subject);
                         });
  RegistryReply reply = co_await routers_->of(*shard).ask(
      question, loop.now() + (has_spare ? base::Duration(0) : kRegistryPatience));
  if (reply.failed() && has_spare) co_return RegistryReply{.response = {.body = *old->body}};
  const bool found = reply.response.status == 200;
  if (found ? old != nullptr && loop.now() < old->due && *old->body == reply.response.body
            : old == nullptr || reply.failed()) {
    co_return reply;
  }
  CachedSchema entry;
  entry.name = question->call.schema;
  if (found) {
    entry.body = std::make_shared<const std::string>(reply.response.body);
    entry.known = std::make_shared<const KnownSchema>(
        KnownSchema{.schema = nullptr, .subjects = reply.subjects});
    entry.bytes = kCachedSchemaOverhead + entry.body->size();
    for (const std::string& subject : reply.subjects)
      entry.bytes += sizeof(subject) + subject.size();
    entry.confirmed = loop.now();
    entry.due = entry.confirmed + kSchemaTrustTime;
  }
  if (found || reply.response.status == 404) co_await keep(&loop, &responses_, std::move(entry));
  co_return reply;
}

}  // namespace moldau::broker
