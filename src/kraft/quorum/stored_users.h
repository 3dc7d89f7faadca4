// The SCRAM users of a metadata log as it lies on disk, committed or not. Controllers have to log
// in to each other before any of them knows what is committed. Values; any loop.
#pragma once

#include <map>

#include "base/ids.h"
#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::broker {

struct StoredUsers {
  std::map<metadata::ScramKey, wire::UserScramCredentialRecord> users;
  bool bootstrapped = false;  // the log has the records that the cluster was formatted with
  base::Offset end{0};

  void replay(const metadata::Record& record);
};

}  // namespace moldau::broker
