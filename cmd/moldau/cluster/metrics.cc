// moldau metrics: what a node counts and measures, as a table.
#include <algorithm>
#include <cmath>
#include <iostream>
#include <memory>

#include <fmt/core.h>

#include "client/login.h"
#include "cmd/moldau/cluster/http_get.h"
#include "cmd/moldau/cluster/samples.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "config/broker_config.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr std::uint16_t kHttpPort = 9644;

struct MetricsOptions {
  ClientOptions client;
  std::string http;
  std::vector<std::string> words;
  bool everything = false;
};

std::string number_text(std::string_view name, double value) {
  if (name.ends_with("_total")) name.remove_suffix(std::string_view("_total").size());
  if (name.ends_with("_bytes")) return human_bytes(value);
  if (name == "process_start_time_seconds" || name.ends_with("_expiry_time_seconds")) {
    return iso_time(base::Timestamp(static_cast<std::int64_t>(value * 1000)));
  }
  if (name.ends_with("_seconds")) {
    return human_duration(
        std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(value)));
  }
  const bool whole = value >= 0 && value < 1e15 && value == std::floor(value);
  return whole ? human_count(static_cast<std::uint64_t>(value)) : fmt::format("{:.4g}", value);
}

// A password leaves only over TLS. So does a token, if the command hides it from the brokers' path.
rt::Task<std::expected<base::Secret, std::string>> login_of(client::Cluster* cluster, bool tls) {
  const client::ChannelSecurity& security = cluster->options().channel.security;
  if (security.sasl == nullptr || (!tls && security.tls != nullptr)) co_return base::Secret();
  auto login = co_await security.sasl->http_authorization(&cluster->loop(), cluster->token());
  if (login && !tls && !login->reveal().starts_with("Bearer ")) co_return base::Secret();
  co_return login;
}

bool hides_names(const Metrics& metrics) {
  return std::ranges::any_of(metrics.samples, [](const Sample& sample) {
    return sample.name == "moldau_names_hidden" && sample.value > 0;
  });
}

// Keeps the samples of the last look, from which the rates come.
class MetricsRun : public ClientRun {
 public:
  explicit MetricsRun(const MetricsOptions& options) : options_(&options) {}

  rt::Task<int> run(client::Cluster& cluster) override {
    const rt::Endpoint& first = cluster.options().bootstrap.front();
    rt::Endpoint server{.host = first.host, .port = kHttpPort};
    std::expected<rt::TlsContextRef, std::string> tls;
    if (options_->http.starts_with("https://")) tls = options_->client.tls();
    if (!tls) {
      print_error(tls.error());
      co_return kExitUsage;
    }
    if (!options_->http.empty()) {
      const std::size_t scheme = options_->http.find("://");
      const auto named = config::parse_host_port(
          options_->http.substr(scheme == std::string::npos ? 0 : scheme + 3));
      if (!named) {
        print_error("--http " + options_->http + ": write host:port, for example localhost:9644");
        co_return kExitUsage;
      }
      server = {.host = named->host, .port = named->port};
    }
    const auto login = co_await login_of(&cluster, *tls != nullptr);
    if (!login) {
      print_error("cannot log in: " + login.error());
      co_return kExitFailed;
    }
    const auto page = co_await http_get(cluster.loop(), server, "/metrics",
                                        cluster.options().channel.connect_timeout, *tls, *login);
    if (!page) {
      print_error(page.error() + " (the node's moldau.http.listener; --http names another)");
      co_return kExitFailed;
    }
    const Metrics metrics = parse_metrics(*page);
    const base::Instant now = cluster.loop().now();
    const double seconds = std::chrono::duration<double>(now - looked_at_).count();
    options_->client.json ? print_json(document(metrics)) : print(metrics, seconds);
    if (hides_names(metrics)) {
      std::cerr << "note: the node leaves out the topics and groups that this caller may not "
                   "describe. A password counts only with --http https://HOST:PORT; without TLS, "
                   "give moldau.http.metrics.token in --sasl-token-file.\n";
    }
    before_.clear();
    for (const Sample& sample : metrics.samples) {
      if (sample.counter) before_[{sample.name, sample.labels}] = sample.value;
    }
    looked_at_ = now;
    co_return kExitDone;
  }

 private:
  // Every word is in the name or the labels.
  [[nodiscard]] bool wanted(const Sample& sample) const {
    const std::string text = CLI::detail::to_lower(sample.name + "{" + sample.labels + "}");
    return std::ranges::all_of(options_->words, [&](const std::string& word) {
      return text.find(CLI::detail::to_lower(word)) != std::string::npos;
    });
  }

  [[nodiscard]] json::array document(const Metrics& metrics) const {
    json::array documents;
    for (const Sample& sample : metrics.samples) {
      if (!wanted(sample)) continue;
      json::object entry{{"name", sample.name}, {"labels", sample.labels}, {"value", sample.value}};
      if (sample.spread) {
        entry["mean"] = sample.spread->mean;
        entry["p50"] = sample.spread->median;
        entry["p99"] = sample.spread->p99;
      }
      documents.push_back(std::move(entry));
    }
    return documents;
  }

  // Growth since the last look; empty where there was none or it makes no sense.
  [[nodiscard]] std::string rate_text(const Sample& sample, double seconds) const {
    const auto before = before_.find({sample.name, sample.labels});
    if (before == before_.end() || seconds <= 0 || sample.value < before->second) return "";
    const double rate = (sample.value - before->second) / seconds;
    if (sample.name.ends_with("_seconds_total")) return fmt::format("{:.0f} %", rate * 100);
    return rate == 0 ? "0" : number_text(sample.spread ? "" : sample.name, std::round(rate));
  }

  void print(const Metrics& metrics, double seconds) const {
    const bool rates = options_->client.watch_seconds.has_value();
    std::vector<std::string> heads{"METRIC", "LABELS", ">VALUE"};
    std::vector<std::string> spread_heads{"METRIC", "LABELS", ">COUNT", ">MEAN", ">P50", ">P99"};
    if (rates) heads.emplace_back(">PER SECOND");
    if (rates) spread_heads.emplace_back(">PER SECOND");
    Table plain(heads);
    Table spread(spread_heads);
    std::size_t shown = 0;
    std::size_t spreads = 0;
    std::size_t zeros = 0;
    for (const Sample& sample : metrics.samples) {
      if (!wanted(sample)) continue;
      if (sample.value == 0 && !options_->everything) {
        ++zeros;
        continue;
      }
      std::vector<std::string> row{sample.name, sample.labels};
      row.push_back(number_text(sample.spread ? "" : sample.name, sample.value));
      if (sample.spread) {
        for (const double value :
             {sample.spread->mean, sample.spread->median, sample.spread->p99}) {
          row.push_back(number_text(sample.name, value));
        }
      }
      if (rates) row.push_back(rate_text(sample, seconds));
      ++(sample.spread ? spreads : shown);
      (sample.spread ? spread : plain).add(std::move(row));
    }
    if (shown > 0) plain.print();
    if (shown > 0 && spreads > 0) std::cout << "\n";
    if (spreads > 0) spread.print();
    if (shown + spreads + zeros == 0) std::cout << "No metric has these words.\n";
    if (zeros > 0) std::cout << zeros << " more are 0; --all shows them.\n";
  }

  const MetricsOptions* options_;
  std::map<std::pair<std::string, std::string>, double> before_;
  base::Instant looked_at_{};
};

}  // namespace

void add_metrics(CLI::App& app, Action& action) {
  auto options = std::make_shared<MetricsOptions>();
  CLI::App* command = app.add_subcommand("metrics", "Show the metrics of a node");
  options->client.add_to(*command);
  options->client.add_watch_to(*command);
  command->add_option("word", options->words, "Only metrics that have all these words");
  command
      ->add_option("--http", options->http,
                   "The node's moldau.http.listener, after https:// if it has TLS (default: port "
                   "9644 of the first broker)")
      ->type_name("HOST:PORT");
  command->add_flag("--all,-a", options->everything, "Include metrics whose value is 0");
  command->callback([options, &action] {
    action = [options] {
      MetricsRun run(*options);
      return with_cluster(options->client, run);
    };
  });
  command->footer(
      "Examples:\n"
      "  moldau metrics\n"
      "  moldau metrics request Produce --watch\n"
      "  moldau metrics group_lag --json");
}

}  // namespace moldau::cmd
