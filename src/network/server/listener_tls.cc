#include "server/listener_tls.h"

#include <utility>

namespace moldau::broker {

void ListenerTls::name(rt::TlsPeer& peer) const {
  if (!peer.subject) return;
  if (auto given = principal_rules.name_of(*peer.subject)) {
    peer.principal = std::move(*given);
  } else if (peer.subject->empty()) {
    peer.nameless =
        "the client's certificate has an empty subject, and so names no principal; issue one with "
        "a subject, or add RULE:^$/NAME/ to ssl.principal.mapping.rules";
  } else {
    peer.nameless = "no rule of ssl.principal.mapping.rules gives a name to " +
                    peer.subject->substr(0, security::kSubjectBytesMax);
  }
}

}  // namespace moldau::broker
