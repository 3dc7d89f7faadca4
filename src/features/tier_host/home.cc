#include "tier_host/home.h"

#include <utility>

#include <fmt/core.h>

#include "base/crc32c.h"
#include "config/link_settings.h"
#include "rt/disk.h"
#include "rt/file_identity.h"
#include "storage/storage.h"

namespace moldau::broker {
namespace {

constexpr const char* kHomeFile = "/moldau.tier-home";
constexpr std::size_t kHomeBytesMax = 256;

}  // namespace

std::string TierHome::directory() const { return broker_->storage().metadata_directory().path(); }

rt::Task<TierHome::Move> TierHome::load() {
  rt::Disk& disk = broker_->loop0().disk();
  rt::FileIdentity identity;
  if (auto* identities = dynamic_cast<rt::FileIdentities*>(&disk)) {
    identity = (co_await identities->identity(directory())).value_or(identity);
  }
  std::string addresses = directory();
  const ImagePtr image = broker_->image();
  if (const metadata::BrokerRegistration* own = image->broker(broker_->node_id())) {
    for (const auto& one : own->endpoints) addresses += fmt::format(" {}:{}", one.host, one.port);
  }
  const std::string files = fmt::format("{}@{}", identity.inode, identity.born_ns);
  const std::string place = fmt::format("{}\n", base::crc32c(base::as_bytes(addresses)));
  text_ = "1 " + files + " " + place;

  const auto found = co_await rt::read_file(disk, directory() + kHomeFile, kHomeBytesMax);
  if (!found) co_return Move::kNewDisk;
  saved_ = found->text() == text_;
  const auto fields = config::fields_of(found->text(), ' ');
  if (fields.size() != 3 || fields[0] != "1" || fields[2] == place) co_return Move::kNone;
  co_return fields[1] == files ? Move::kOtherPlace : Move::kCopiedToOtherPlace;
}

rt::Task<> TierHome::save() {
  if (saved_) co_return;
  const auto written = co_await rt::write_file_atomically(
      broker_->loop0().disk(), directory() + kHomeFile, base::SharedBytes::copy_of(text_));
  saved_ = written.has_value();
  if (saved_ || std::exchange(warned_, true)) co_return;
  LOG_WARN(broker_->loop0().log(), "tier",
           "{file} cannot be written, so a copy of this disk may pass for the original: {error}",
           directory() + kHomeFile, written.error().to_string());
}

}  // namespace moldau::broker
