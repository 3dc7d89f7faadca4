#include "metrics/console.h"

#include "base/result.h"
#include "metrics/metrics.h"
#include "rt/work.h"

namespace moldau::console {
namespace {

constexpr std::string_view kMetrics = "text/plain; version=0.0.4; charset=utf-8";

// Unlike Exchange::admit(), these routes refuse in plain text.
Response plain_refusal(Exchange& exchange, const broker::HttpRefusal& why) {
  return with_challenges(last_words(why.status, why.text), why, exchange.caller().tls);
}

rt::Task<Outcome> serve_health(Exchange*) { co_return last_words(200, "ok"); }

rt::Task<Outcome> serve_whoami(Exchange* exchange) {
  const auto principal = co_await exchange->admin().admit(exchange->caller(), {});
  if (!principal) co_return std::unexpected(plain_refusal(*exchange, principal.error()));
  co_return last_words(200, principal->to_string());
}

}  // namespace

Console::Console(broker::Admin& admin, rt::Loop& loop, ConsoleOptions options)
    : admin_(&admin),
      loop_(&loop),
      options_(std::move(options)),
      server_(admin, loop, {options_.endpoint, options_.tls, options_.limits}) {
  server_.add({"GET", "/healthz", &serve_health}, true);
  server_.add({"GET", "/readyz", {this, &Console::readiness}}, true);
  server_.add({"GET", "/readyz/in-sync", {this, &Console::rollout_readiness}}, true);
  server_.add({"GET", "/metrics", {this, &Console::metrics}}, true);
  server_.add({"GET", "/v1/whoami", &serve_whoami}, false);
}

rt::Task<std::expected<void, std::string>> Console::start() {
  CO_TRY(co_await server_.start());
  LOG_INFO(loop_->log(), "console", "metrics on {scheme}://{address}/metrics",
           options_.tls == nullptr ? "http" : "https", server_.local().to_string());
  co_return {};
}

rt::Task<Outcome> Console::metrics(Exchange* exchange) {
  auto visible = co_await admin_->admit_to_metrics(exchange->caller());
  if (!visible) co_return std::unexpected(plain_refusal(*exchange, visible.error()));
  std::string names = exchange->query("names").value_or(options_.metric_names);
  NodeMetrics metrics{.node = co_await admin_->snapshot(),
                      .topics = co_await admin_->topics(),
                      .features = co_await admin_->feature_metrics(),
                      .groups = co_await admin_->group_lags(),
                      .health = co_await admin_->health(),
                      .load = {},
                      .process = std::nullopt};
  metrics.load = recent_.look(metrics.node, loop_->now());
  metrics.visible = std::move(*visible);
  MetricsText more(metrics.visible);
  if (names != "kafka") {
    metrics.check_inputs = co_await admin_->check_inputs();
    // A disk that hangs may not report its space either, and the scrape has to tell of the hang.
    if (metrics.health.of(broker::HealthKind::kDiskStalled).count == 0) {
      metrics.disks = co_await admin_->disk_spaces();
    }
    for (const auto& source : sources_) source(more);
  }
  // A node with many partitions has many MB to tell: writing them would hold the loop up.
  auto text = co_await rt::run_work(
      *loop_, [names = std::move(names), admin = admin_, process = options_.process,
               metrics = std::move(metrics)]() mutable {
        if (process != nullptr) metrics.process = process();
        return metrics_text(names, *admin, metrics);
      });
  if (!text) co_return last_words(400, "names is one of: moldau, kafka, both");
  co_return Response{
      .content_type = std::string(kMetrics), .body = std::move(*text) + more.take(), .close = true};
}

// Only this node's replicas count, so a dead peer keeps nobody unready. They count only until they
// were in sync once: a follower that falls behind later must not empty a load balancer.
rt::Task<Outcome> Console::rollout_readiness(Exchange*) {
  if (!admin_->ready()) {
    co_return last_words(503, "not ready: the node is " + std::string(admin_->stage()));
  }
  if (const std::size_t behind = was_in_sync_ ? 0 : admin_->replicas_behind(); behind > 0) {
    co_return last_words(503, "not ready: replicas that catch up: " + std::to_string(behind));
  }
  was_in_sync_ = true;
  co_return last_words(200, "ready");
}

rt::Task<Outcome> Console::readiness(Exchange* exchange) {
  if (!admin_->ready()) {
    co_return last_words(503, "not ready: the node is " + std::string(admin_->stage()));
  }
  // Partitions are served as each becomes ready.
  const broker::NodeSnapshot node = co_await admin_->snapshot();
  std::size_t recovered = 0;
  std::size_t all = 0;
  std::size_t waiting = 0;
  for (const auto& shard : node.shards) {
    waiting += shard.partitions_waiting;
    recovered += shard.partitions_recovered;
    all += shard.partitions_to_recover;
  }
  std::string text = "ready";
  if (recovered < all) {
    text += "; recovering " + std::to_string(recovered) + "/" + std::to_string(all) + " partitions";
  }
  if (waiting > 0) {
    text +=
        "; " + std::to_string(waiting) +
        " partitions are not served until there is space, or more files may be open: see the log";
  }
  // The text of a problem may name any topic or group.
  const auto visible = co_await admin_->admit_to_metrics(exchange->caller());
  const bool with_names = visible && visible->all;
  for (const storage::DirectorySpace& space : node.directories) {
    if (!with_names) break;
    if (!space.offline.empty()) text += "; " + space.offline;
    if (!space.full || !space.offline.empty()) continue;
    text += "; " + space.path + " has only " + std::to_string(space.free_bytes) +
            " bytes left: records are refused until " + std::to_string(space.enough_bytes) +
            " are free";
  }
  // These leave the status alone: one failed broker must not empty a load balancer.
  const broker::Health health = co_await admin_->health();
  for (const broker::HealthKindInfo& info : broker::kHealthKinds) {
    const bool named_above = info.kind == broker::HealthKind::kDirectoryOffline ||
                             info.kind == broker::HealthKind::kDiskFull;
    const std::size_t count = health.of(info.kind).count;
    if (count == 0 || !info.is_problem) continue;
    if (!with_names) {
      text += "; " + std::to_string(count) + " " + std::string(count == 1 ? info.one : info.many);
    } else if (!named_above) {
      text += "; " + health.sentence(info.kind);
    }
  }
  co_return last_words(200, text);
}

}  // namespace moldau::console
