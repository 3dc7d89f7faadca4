#include "registry_host/id_witness.h"

#include <cstddef>
#include <sstream>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "rt/disk.h"
#include "rt/file_identity.h"

namespace moldau::broker {
namespace {

constexpr int kWitnessVersion = 1;
constexpr std::size_t kWitnessBytesMax = 256;

// What cannot be read is no proof that the file is the one that this broker wrote.
IdsSeen parse_witness(const std::string& text, const std::string& identity) {
  std::istringstream in(text);
  int version = 0;
  std::int32_t highest = 0;
  int risk = 0;
  std::string written_as;
  if (!(in >> version >> highest >> risk >> written_as) || version != kWitnessVersion || risk < 0 ||
      risk > std::to_underlying(IdsSeen::IdRisk::kUncleanElection)) {
    return {.risk = IdsSeen::IdRisk::kCopied};
  }
  return {.highest = highest,
          .risk = written_as == identity ? static_cast<IdsSeen::IdRisk>(risk)
                                         : IdsSeen::IdRisk::kCopied};
}

}  // namespace

IdWitness::IdWitness(rt::Loop& loop, const std::string& directory)
    : loop_(&loop), path_(directory + "/moldau.schema-ids"), writing_(loop) {}

rt::Task<> IdWitness::load(bool create) {
  const auto text = co_await rt::read_file(loop_->disk(), path_, kWitnessBytesMax);
  if (text || text.error().code != rt::IoErrorCode::kNotFound) {
    const auto identity = co_await identity_of(path_);
    seen_ = parse_witness(text ? std::string(text->text()) : std::string(), identity.value_or(""));
  } else if (create) {
    seen_.emplace();
  }
  co_await renew();
}

rt::Task<IdsSeen> IdWitness::seen() { co_return seen_.value_or(IdsSeen()); }

rt::Task<> IdWitness::note(IdsSeen seen) {
  seen_ = seen;
  co_await renew();
}

rt::Task<> IdWitness::renew() {
  if (!seen_) co_return;
  const auto turn = co_await writing_.lock();
  const auto written = co_await write();
  if (std::exchange(failing_, !written) || written) co_return;
  LOG_WARN(loop_->log(), "registry",
           "{file} cannot be written, so the schema registry may not notice a restore: {error}",
           path_, written.error().to_string());
}

rt::Task<rt::IoResult<std::string>> IdWitness::identity_of(std::string path) {
  auto* identities = dynamic_cast<rt::FileIdentities*>(&loop_->disk());
  rt::FileIdentity identity;
  if (identities != nullptr) identity = CO_TRY(co_await identities->identity(std::move(path)));
  co_return fmt::format("{}@{}", identity.inode, identity.born_ns);
}

rt::Task<rt::IoResult<void>> IdWitness::write() {
  rt::Disk& disk = loop_->disk();
  const std::string fresh = path_ + ".tmp";
  const rt::FileRef file = CO_TRY(co_await disk.open(fresh, rt::OpenMode::kCreateTruncate));
  const std::string identity = CO_TRY(co_await identity_of(fresh));
  const IdsSeen seen = seen_.value_or(IdsSeen());
  const std::string text = fmt::format("{} {} {} {}\n", kWitnessVersion, seen.highest,
                                       static_cast<int>(seen.risk), identity);
  CO_TRY(co_await disk.write_at(file, 0, base::as_bytes(text)));
  CO_TRY(co_await disk.sync(file));
  CO_TRY(co_await disk.rename(fresh, path_));
  co_return co_await disk.sync_directory(rt::parent_of(path_));
}

}  // namespace moldau::broker
