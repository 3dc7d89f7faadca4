#include "io/internal/key_chain.h"

#include <algorithm>

#include <openssl/x509v3.h>

#include "io/internal/certificate.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kChainMax = 10;

// After a renewal a store may have the former certificate too.
template <class Fits>
X509* best_certificate(const KeyStore& store, const Fits& fits) {
  X509* best = nullptr;
  for (const OwnedCertificate& each : store.certificates) {
    if (!fits(each.get())) continue;
    if (is_valid_now(each.get())) return each.get();
    if (best == nullptr) best = each.get();
  }
  return best;
}

}  // namespace

std::vector<X509*> chain_of(const KeyEntry& entry, const KeyStore& store) {
  const auto has_key = [&entry](X509* certificate) {
    return X509_check_private_key(certificate, entry.key.get()) == 1;
  };
  std::vector<X509*> chain;
  if (!entry.chain.empty() && has_key(entry.chain.front().get())) {
    for (const OwnedCertificate& each : entry.chain) chain.push_back(each.get());
    if (chain.size() > 1) return chain;
  } else if (X509* leaf = best_certificate(store, has_key)) {
    chain.push_back(leaf);
  }
  while (!chain.empty() && chain.size() <= kChainMax && !has_signed(chain.back(), chain.back())) {
    X509* issuer = best_certificate(store, [&](X509* other) {
      if (std::ranges::count(chain, other) > 0 || !has_signed(other, chain.back())) return false;
      // Java adds nothing to such a chain. What a peer may miss is added, and can do no harm.
      return !entry.chain_is_whole || (is_valid_now(other) && !has_signed(other, other));
    });
    if (issuer == nullptr) break;
    chain.push_back(issuer);
  }
  return chain;
}

}  // namespace moldau::io::internal
