#include "tier_host/broker_location.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/crc32c.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "rt/disk.h"
#include "rt/file_identity.h"
#include "storage/storage.h"

namespace moldau::broker {
namespace {

constexpr const char* kHomeFile = "/moldau.tier-home";
constexpr const char* kHeldHome = " held\n";
constexpr std::size_t kHomeBytesMax = 256;
// So many fit into those bytes, beyond which no release reads the file.
constexpr std::size_t kHomeListenersMax = 16;

std::string checksum_text(std::string_view text) {
  return std::to_string(base::crc32c(base::as_bytes(text)));
}

}  // namespace

std::string BrokerLocation::directory() const {
  return broker_->storage().metadata_directory().path();
}

rt::Task<> BrokerLocation::load() {
  rt::Disk& disk = broker_->loop0().disk();
  rt::FileIdentity identity;
  if (auto* identities = dynamic_cast<rt::FileIdentities*>(&disk)) {
    identity = (co_await identities->identity(directory())).value_or(identity);
  }
  std::string addresses = directory();
  std::set<std::string> listeners;
  const ImagePtr image = broker_->image();
  if (const metadata::BrokerRegistration* own = image->broker(broker_->node_id())) {
    for (const auto& one : own->endpoints) {
      const std::string address = fmt::format(" {}:{}", one.host, one.port);
      addresses += address;
      listeners.insert(checksum_text(directory() + address));
    }
  }
  if (listeners.size() > 1 && listeners.size() <= kHomeListenersMax) {
    for (const std::string& one : listeners) listeners_ += " " + one;
  }
  const std::string files = fmt::format("{}@{}", identity.inode, identity.born_ns);
  const std::string place = checksum_text(addresses) + "\n";
  text_ = "1 " + files + " " + place;

  const auto found = co_await rt::read_file(disk, directory() + kHomeFile, kHomeBytesMax);
  if (!found) co_return;
  saved_ = found->text();
  const auto fields = config::fields_of(saved_, ' ');
  if (fields.size() < 3 || fields[0] != "1") co_return;
  std::set<std::string> before(fields.begin() + 3, fields.end());
  const bool held = before.erase("held\n") > 0;
  if (before.empty()) before.emplace(base::trim(fields[2]));
  if (fields[1] == files) {
    // A copy may share one address, such as localhost, but has another in place of the rest.
    const bool stays = fields[2] == place || std::ranges::includes(listeners, before) ||
                       (!listeners.empty() && std::ranges::includes(before, listeners));
    move_ = stays ? Move::kNone : Move::kOtherPlace;
    vouches_ = stays && !held;
  } else {
    move_ = fields[2] == place ? Move::kOtherFiles : Move::kCopiedToOtherPlace;
  }
}

rt::Task<> BrokerLocation::save(bool held) {
  move_ = Move::kNone;
  vouches_ = vouches_ || !held;
  const std::string text = text_ + (vouches_ ? "" : kHeldHome) + listeners_;
  if (saved_ == text) co_return;
  const auto written = co_await rt::write_file_atomically(
      broker_->loop0().disk(), directory() + kHomeFile, base::SharedBytes::copy_of(text));
  if (written) saved_ = text;
  if (written || std::exchange(warned_, true)) co_return;
  LOG_WARN(broker_->loop0().log(), "tier",
           "{file} cannot be written, so a copy of this disk may pass for the original: {error}",
           directory() + kHomeFile, written.error().to_string());
}

}  // namespace moldau::broker
