// Finds the topics that this cluster has made of a topic: forks, rehearsals, the topics that are
// set aside, those that were restored from it, and all that was made of these. Pure; any loop.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "storage/erasure.h"

namespace moldau::broker {

class TopicCopies {
 public:
  // Only its records tell whether it is a copy.
  struct Suspect {
    base::TopicName name;
    bool takes_letters = false;
    base::LeaderEpoch fork_epoch{0};  // of a fork whose source is not known
  };

  // The image has to outlive this. A deleted topic has no settings, so only `letter_prefix` tells
  // whether it may have taken dead letters.
  TopicCopies(const metadata::Image& image, const metadata::Topic& topic,
              std::string letter_prefix);

  [[nodiscard]] const std::set<base::TopicName>& copies() const { return copies_; }
  [[nodiscard]] const std::vector<Suspect>& suspects() const { return suspects_; }
  // Of the topic and its copies, deleted forks too.
  [[nodiscard]] std::vector<base::TopicName> names() const;
  // The deleted topics of its name, of copies and of dead letters, which may still have objects.
  [[nodiscard]] std::vector<base::TopicId> deleted() const;
  [[nodiscard]] storage::FileKin kin_of(const base::TopicName& name) const;

 private:
  [[nodiscard]] bool has_name(std::string_view name) const;
  [[nodiscard]] bool was_copy(std::string_view name) const;

  const metadata::Image* image_;
  std::string letter_prefix_;
  std::set<std::string, std::less<>> names_;
  std::set<base::TopicName> copies_;
  std::set<base::TopicId> deleted_forks_;
  std::vector<Suspect> suspects_;
};

}  // namespace moldau::broker
