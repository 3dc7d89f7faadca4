// StoredUsers collects the SCRAM users from the metadata log on disk, including uncommitted
// records. Controllers have to authenticate to each other before any of them knows what is
// committed. It is a value type, usable on any loop.
#pragma once

#include <map>

#include "base/ids.h"
#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::broker {

struct StoredUsers {
  std::map<metadata::ScramKey, wire::UserScramCredentialRecord> users;
  // True if the log has the bootstrap records with which the cluster was formatted.
  bool bootstrapped = false;
  base::Offset end{0};

  void replay(const metadata::Record& record);
};

}  // namespace moldau::broker
