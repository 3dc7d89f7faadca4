// Joins lists of answers: those of a coordinator or controller, and those that were refused before.
#pragma once

#include <iterator>

namespace moldau::broker {

template <class List>
void append(List& to, List from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

}  // namespace moldau::broker
