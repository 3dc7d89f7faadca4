#include "rt/tls.h"

#include "rt/disk.h"

namespace moldau::rt {

Task<std::expected<TlsSettings, std::string>> read_tls_stores(Disk* disk, TlsSettings settings) {
  std::vector<TlsStore*> unread;
  for (std::optional<TlsStore>* slot : {&settings.identity, &settings.key, &settings.trust}) {
    std::optional<TlsStore>& store = *slot;
    if (store && !store->content) unread.push_back(&*store);
  }
  for (TlsStore* store : unread) {
    const auto bytes = co_await read_file(*disk, store->path, kTlsStoreBytesMax);
    if (!bytes) {
      co_return std::unexpected("cannot read " + store->name() + ": " + bytes.error().to_string());
    }
    store->content = std::string(bytes->text());
  }
  co_return settings;
}

}  // namespace moldau::rt
