#include "cmd/moldau/node/accept_loss.h"

#include <iostream>
#include <memory>

#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/run_on_loop.h"
#include "cmd/moldau/node/node_options.h"
#include "quorum/operator_files.h"
#include "rt/disk.h"
#include "rt/sleep.h"
#include "storage/storage.h"

namespace moldau::cmd {
namespace {

// A voter that waits looks for the file every second.
constexpr base::Duration kAcceptLossTimeout = std::chrono::seconds(5);
constexpr base::Duration kAcceptLossLook = std::chrono::milliseconds(100);

struct AcceptLossOptions {
  NodeOptions node;
  bool json = false;
};

rt::Task<int> tell_voter(rt::Loop* on, std::string directory, bool as_json) {
  rt::Loop& loop = *on;
  const std::string file = directory + "/" + std::string(storage::kMetadataLogName) + "/" +
                           std::string(broker::kAcceptLossFile);
  if (const auto made = co_await loop.disk().open(file, rt::OpenMode::kCreate); !made) {
    print_error("cannot create " + file + ": " + made.error().to_string() +
                "; run this on the voter's machine, as its user and with its settings");
    co_return kExitFailed;
  }
  const base::Instant deadline = loop.now() + kAcceptLossTimeout;
  while (loop.now() < deadline && co_await loop.disk().info(file)) {
    co_await rt::sleep_for(loop, kAcceptLossLook);
  }
  const auto removed = co_await loop.disk().remove(file);
  if (removed || removed.error().code != rt::IoErrorCode::kNotFound) {
    print_error("no voter on " + directory +
                " has taken the decision; run this while the node runs and its log names this "
                "command");
    co_return kExitFailed;
  }
  if (as_json) {
    print_json(boost::json::object{{"directory", directory}, {"accepted", true}});
  } else {
    std::cout << "The voter has taken the decision. A majority can now elect its newest log.\n";
  }
  co_return kExitDone;
}

[[clang::coro_wrapper]] rt::Task<int> accept_loss_task(rt::Loop& loop,
                                                       const config::BrokerConfig& config,
                                                       bool as_json) {
  return tell_voter(&loop, config.metadata_log.dir, as_json);
}

int accept_loss(const AcceptLossOptions& options) {
  const auto loaded = options.node.load();
  if (!loaded) return loaded.error();
  return run_on_loop(&accept_loss_task, loaded->config, options.json);
}

}  // namespace

void add_accept_loss(CLI::App& storage, Action& action) {
  auto options = std::make_shared<AcceptLossOptions>();
  CLI::App* command = storage.add_subcommand(
      "accept-loss", "Let restored voters elect a leader without the voters that are lost");
  options->node.add_to(*command);
  command->add_flag("--json", options->json, "One JSON document");
  command->footer(
      "Run it on a running voter whose log names it. Metadata that only the missing voters have "
      "is lost.\n\n"
      "Example:\n  moldau storage accept-loss --data-dir /var/lib/moldau");
  command->callback([options, &action] { action = [options] { return accept_loss(*options); }; });
}

}  // namespace moldau::cmd
