// moldau sim: runs worlds of scenarios in virtual time, in several processes at once: a world that
// ends its process is one failure, and the others go on.
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "io/processes.h"
#include "io/runtime.h"
#include "sim/scenario/seeds.h"
#include "sim/scenario/swarm.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr std::string_view kAll = "all";
constexpr std::string_view kSeedsForMarks = "marks";

struct Seeds {
  std::uint64_t first = 1;
  std::uint64_t last = 1;
};

struct SimOptions {
  std::string scenario{kAll};
  std::string seeds = "1";
  std::string with;
  std::size_t nodes = 1;
  std::size_t jobs = 0;
  std::uint64_t steps_max = sim::kWorldStepsMax;
  bool trace = false;
  bool json = false;
};

// "7" or "1..300".
std::optional<Seeds> seeds_of(std::string_view text) {
  const auto number = [](std::string_view digits) -> std::optional<std::uint64_t> {
    std::uint64_t value = 0;
    const char* end = digits.data() + digits.size();
    const auto read = std::from_chars(digits.data(), end, value);
    return read.ec == std::errc() && read.ptr == end ? std::optional(value) : std::nullopt;
  };
  constexpr std::string_view kTo = "..";
  const std::size_t middle = text.find(kTo);
  const auto first = number(text.substr(0, middle));
  const auto last =
      middle == std::string_view::npos ? first : number(text.substr(middle + kTo.size()));
  if (!first || !last || *first > *last) return std::nullopt;
  return Seeds{.first = *first, .last = *last};
}

json::object document_of(const sim::Scenario& scenario, const sim::WorldReport& world) {
  return {{"scenario", scenario.name},
          {"seed", world.seed},
          {"nodes", world.nodes},
          {"with", world.with},
          {"trace_hash", fmt::format("{:016x}", world.trace_hash)},
          {"steps", world.steps},
          {"simulated_ms", world.simulated / std::chrono::milliseconds(1)},
          {"acknowledged_" + std::string(scenario.unit), world.acknowledged},
          {"crashes", world.crashes},
          {"marks", json::value_from(world.marks)},
          {"problems", json::value_from(world.problems)}};
}

// Of what document_of() made.
sim::WorldReport world_of(const sim::Scenario& scenario, const json::object& document) {
  const auto count = [&](std::string_view name) {
    return document.at(name).to_number<std::uint64_t>();
  };
  sim::WorldReport world{.seed = count("seed"),
                         .nodes = count("nodes"),
                         .with = json::value_to<std::string>(document.at("with")),
                         .steps = count("steps"),
                         .simulated = std::chrono::milliseconds(count("simulated_ms")),
                         .acknowledged = count("acknowledged_" + std::string(scenario.unit)),
                         .crashes = count("crashes")};
  const json::string& hash = document.at("trace_hash").as_string();
  std::from_chars(hash.data(), hash.data() + hash.size(), world.trace_hash, 16);
  for (const auto& [name, value] : document.at("marks").as_object()) {
    world.marks.emplace(std::string(name), value.to_number<std::uint64_t>());
  }
  world.problems = json::value_to<std::vector<std::string>>(document.at("problems"));
  return world;
}

// The worlds of all chosen scenarios, one after the other.
class SimRun {
 public:
  explicit SimRun(const SimOptions& options) : options_(&options) {
    for (const sim::Scenario& scenario : sim::scenarios()) {
      if (options.scenario != kAll && options.scenario != scenario.name) continue;
      reports_.push_back(
          {.scenario = &scenario, .nodes = options.nodes, .features_fixed = !options.with.empty()});
      const Seeds seeds = options.seeds == kSeedsForMarks
                              ? Seeds{.first = 1, .last = scenario.seeds_for_marks}
                              : *seeds_of(options.seeds);
      first_seed_ = seeds.first;
      first_pieces_.push_back(first_pieces_.back() + (seeds.last - seeds.first + 1));
    }
  }

  int run() {
    const auto took = io::run_in_processes(
        {.count = first_pieces_.back(),
         .jobs = options_->jobs > 0 ? options_->jobs : io::available_cores(),
         .cpu_time_max = cpu_time_max(),
         .work = [this](std::size_t piece, const io::Say& say) { live(piece, say); },
         .heard = [this](std::size_t piece, std::string_view said) { hear(piece, said); },
         .died =
             [this](std::size_t piece, const std::string& how) {
               take(piece, {.seed = seed_of(piece),
                            .nodes = options_->nodes,
                            .with = options_->with,
                            .problems = {"its process died: " + how}});
             }});
    if (!took) {
      print_error("cannot start a process: " + took.error().to_string());
      return kExitFailed;
    }
    if (options_->json) {
      print_json(summary(*took));
    } else {
      print_summary(*took);
    }
    return ok() ? kExitDone : kExitFailed;
  }

 private:
  // A loop that never suspends takes no steps, so only the clock can end it.
  [[nodiscard]] base::Duration cpu_time_max() const {
    constexpr std::chrono::minutes kForDefaultSteps(5);
    constexpr std::uint64_t kTimesMax = 10'000;
    return kForDefaultSteps *
           std::clamp<std::uint64_t>(options_->steps_max / sim::kWorldStepsMax, 1, kTimesMax);
  }
  [[nodiscard]] std::size_t scenario_of(std::size_t piece) const {
    const auto next = std::ranges::upper_bound(first_pieces_, piece);
    return static_cast<std::size_t>(next - first_pieces_.begin()) - 1;
  }
  [[nodiscard]] std::uint64_t seed_of(std::size_t piece) const {
    return first_seed_ + (piece - first_pieces_[scenario_of(piece)]);
  }
  sim::SeedsReport& report_of(std::size_t piece) { return reports_[scenario_of(piece)]; }

  // In another process. A text is a line of the log; an object comes last and is the report.
  void live(std::size_t piece, const io::Say& say) {
    const sim::Scenario& scenario = *report_of(piece).scenario;
    sim::WorldOptions world{.seed = seed_of(piece),
                            .nodes = options_->nodes,
                            .steps_max = options_->steps_max,
                            .on_log = {},
                            .with = options_->with};
    if (options_->trace) {
      world.on_log = [&say](std::string_view line) { say(json::serialize(json::string(line))); };
    }
    say(json_text(document_of(scenario, sim::run_world(scenario, world))));
  }

  void hear(std::size_t piece, std::string_view said) {
    json::parse_options options;
    options.allow_invalid_utf8 = true;  // Logs may have names that are none.
    const json::value value = json::parse(said, {}, options);
    if (value.is_object())
      return take(piece, world_of(*report_of(piece).scenario, value.as_object()));
    std::fprintf(options_->json ? stderr : stdout, "%s\n", value.as_string().c_str());
  }

  void take(std::size_t piece, const sim::WorldReport& world) {
    sim::SeedsReport& report = report_of(piece);
    report.add(world);
    if (options_->json) {
      worlds_.push_back(document_of(*report.scenario, world));
      return;
    }
    std::puts(sim::to_text(*report.scenario, world).c_str());
    std::fflush(stdout);
  }

  [[nodiscard]] bool ok() const {
    return std::ranges::all_of(reports_, [](const auto& report) { return report.ok(); });
  }

  static double hours_of(base::Duration duration) {
    return std::chrono::duration<double, std::ratio<3600>>(duration).count();
  }

  json::object summary(base::Duration took) {
    json::array scenarios;
    double hours = 0;
    for (const sim::SeedsReport& report : reports_) {
      hours += hours_of(report.simulated);
      scenarios.push_back(
          json::object{{"scenario", report.scenario->name},
                       {"worlds", report.worlds},
                       {"failed_worlds", report.failed_worlds},
                       {"marks", json::value_from(report.marks)},
                       {"missing_marks", json::value_from(report.missing_marks())}});
    }
    return {{"worlds", std::move(worlds_)},
            {"scenarios", std::move(scenarios)},
            {"simulated_hours", hours},
            {"seconds", std::chrono::duration<double>(took).count()}};
  }

  void print_summary(base::Duration took) const {
    std::uint64_t worlds = 0;
    std::uint64_t failed = 0;
    double hours = 0;
    for (const sim::SeedsReport& report : reports_) {
      print_marks(report);
      worlds += report.worlds;
      failed += report.failed_worlds;
      if (report.failed_worlds == 0 && !report.ok()) ++failed;
      hours += hours_of(report.simulated);
    }
    const double seconds = std::chrono::duration<double>(took).count();
    fmt::print("{} worlds, {:.2f} simulated hours in {:.1f} s: {:.3f} hours a second\n", worlds,
               hours, seconds, hours / seconds);
    fmt::print("{} passed, {} failed\n", worlds - std::min(worlds, failed), failed);
  }

  // A rare path that no world took is not tested by them.
  static void print_marks(const sim::SeedsReport& report) {
    const std::string_view scenario = report.scenario->name;
    for (const auto& [name, count] : report.marks) {
      fmt::print("mark of {}, {}: {}\n", scenario, name, count);
    }
    const std::vector<std::string> missing = report.missing_marks();
    for (const std::string& name : missing) {
      fmt::print("mark of {}, {}: NEVER REACHED\n", scenario, name);
    }
    if (report.judged_by_marks()) return;
    fmt::print("{} needs {} worlds to reach all its marks, and is not judged by them\n", scenario,
               report.worlds_for_marks());
  }

  const SimOptions* options_;
  std::uint64_t first_seed_ = 1;
  // Worlds are numbered through all scenarios: the first number of each, and then their count.
  std::vector<std::size_t> first_pieces_{0};
  std::vector<sim::SeedsReport> reports_;
  json::array worlds_;
};

}  // namespace

void add_sim(CLI::App& app, Action& action) {
  auto options = std::make_shared<SimOptions>();
  std::vector<std::string> names;
  for (const sim::Scenario& scenario : sim::scenarios()) names.emplace_back(scenario.name);
  names.emplace_back(kAll);
  CLI::App* command =
      app.add_subcommand("sim", "Run brokers and their clients in virtual time, under seeds");
  command->add_option("--scenario", options->scenario, "What happens in the worlds")
      ->check(CLI::IsMember(names))
      ->capture_default_str();
  command
      ->add_option(
          "--seeds,--seed", options->seeds,
          "A seed, or the first and the last: a world each; the same seed, the same world. "
          "With 'marks', as many as the scenario needs to reach its required marks")
      ->check([](const std::string& text) {
        if (text == kSeedsForMarks || seeds_of(text)) return std::string();
        return "'" + text + "' is neither 7, 1..300 nor marks";
      })
      ->type_name("A..B")
      ->capture_default_str();
  command
      ->add_option(
          "--with", options->with,
          "The features of the scenario swarm, in place of drawn ones: one or two of tier, "
          "transactions, lookups, forks, queue, registry and links, or none")
      ->check([](const std::string& text) { return sim::wrong_features(text); })
      ->type_name("A,B");
  command
      ->add_option("--nodes", options->nodes,
                   "Servers in each world; with 1, a scenario that needs a cluster draws 3 to 5")
      ->check(CLI::IsMember({1, 3, 4, 5}))
      ->capture_default_str();
  command->add_option("--jobs", options->jobs, "Worlds at a time (0: one a core)")
      ->capture_default_str();
  command
      ->add_option("--max-steps", options->steps_max,
                   "Steps after which a world fails as one that spins")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_flag("--trace", options->trace, "Print every log line of the worlds");
  command->add_flag("--json", options->json, "Print one JSON document; log lines go to stderr");
  command->footer(
      "Examples:\n"
      "  moldau sim --scenario groups --seeds 7 --trace\n"
      "  moldau sim --scenario produce-consume --seeds 1..300\n"
      "  moldau sim --scenario groups --nodes 3 --seeds 1..20\n"
      "  moldau sim --scenario swarm --with tier,queue --seeds 1..20\n"
      "  moldau sim --scenario tier --seeds marks\n"
      "  moldau sim --seeds 1..1000 --jobs 8\n\n"
      "A world that fails tells the command that shows it again. A run of many worlds also fails "
      "when a required mark was reached by none of them.");
  command->callback([options, &action] {
    if (!options->with.empty() && options->scenario != "swarm") {
      throw CLI::ValidationError("--with", "only --scenario swarm has features");
    }
    action = [options] { return SimRun(*options).run(); };
  });
}

}  // namespace moldau::cmd
