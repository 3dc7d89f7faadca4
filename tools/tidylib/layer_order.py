"""The order of the layers in docs/modules.md, and the edges between modules that follow from it."""

import re

ROW = re.compile(r"^\| \[(\w+)\]\([^)]*\) \| *(\w*) *\|", re.MULTILINE)
UP_TO = "up to "
FEATURE = re.compile(r"src/features/\w+")
# It relays the requests of other features.
GATEWAY = "gateway"


def feature_of(folder: str) -> str | None:
    """The folder of the feature that a module belongs to."""
    found = FEATURE.match(folder)
    return found[0] if found else None


class LayerOrder:
    def __init__(self, text: str, folders: dict[str, str], kinds: dict[str, str]) -> None:
        self.stands_on: dict[str, str] = dict(ROW.findall(text))
        self.order = list(self.stands_on)
        self.layers = {name: (folder + "/").split("/")[1] for name, folder in folders.items()}
        self.kinds = kinds
        self.features = {name: feature_of(folder) for name, folder in folders.items()}

    def uses(self, name: str, written: frozenset[str]) -> frozenset[str]:
        """What a module may include. A ValueError names an edge that the rules forbid."""
        named = {used for used in written if not used.startswith(UP_TO)}
        for used in named:
            self.check_edge(name, used.split("/")[0])
        tops = {used.removeprefix(UP_TO) for used in written - named}
        tops.add(self.stands_on.get(self.layers[name], ""))
        for top in tops - {""}:
            if top not in self.order:
                raise ValueError(f"{name} stands on {top}, which is no layer")
            below = self.order[:self.order.index(top) + 1]
            named |= {used for used, layer in self.layers.items()
                      if layer in below and self.fits(name, used)}
        self.check_features(name, frozenset(named))
        return frozenset(named)

    def check_features(self, name: str, uses: frozenset[str]) -> None:
        own = self.features[name]
        for used in sorted(uses):
            other = self.features.get(used.split("/")[0])
            if own and other not in (None, own) and name != GATEWAY:
                raise ValueError(f"{name} includes {used} of another feature: move what they "
                                 "share into a lower layer")

    def fits(self, name: str, used: str) -> bool:
        if self.kinds[name] == "pure":
            return self.kinds[used] == "pure"
        return self.kinds[used] != "adapter"

    def check_edge(self, name: str, used: str) -> None:
        own, other = self.layers[name], self.layers.get(used)
        if own in self.order and other in self.order[self.order.index(own) + 1:]:
            raise ValueError(f"{name} includes {used}, but {other} comes after {own}")
        if self.kinds[name] == "pure" and self.kinds.get(used, "pure") != "pure":
            raise ValueError(f"{name} is pure and includes {used}, which is not")
