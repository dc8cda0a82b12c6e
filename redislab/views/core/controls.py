"""The controls of a lab's widget as plain data: buttons, fields, and their error line.

A view declares its controls in `rows` and holds their values. Nothing here draws them. A front
end receives them as JSON (`channel.py`) and draws them with `static/shell.js`. It is notified of
each change, and passes the reader's input to `Panel.handle_command`:

```json
{"type": "press", "control": "kill -9"}
{"type": "set", "control": "node", "value": "redis-2"}
```

A control is identified by its initial label, which is unique within its view. Labels stay English
here, so that links and programs work in every language. Front ends receive their translations.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Literal, TypeGuard

from redislab.i18n import tr, tr_label
from redislab.labs.core.refusals import refusal
from redislab.views.core.recording import Json

ControlKind = Literal["button", "choice", "slider", "toggle", "check", "text", "number", "progress"]
type Value = bool | int | float | str | None
type Option = tuple[str, Value]
# A callback that receives each change of a control as a JSON message.
type Listener = Callable[[dict[str, Json]], object]

_KINDS_WITH_OPTIONS = frozenset({"choice", "slider", "toggle"})


class Control:
    """A button or an input field.

    Args:
        kind: "button"; "choice" (a drop-down list), "slider" or "toggle" (all options side by side)
            to select one of several values; "check" for a checkbox; "text"; "number" for an
            integer; or "progress", which only Python sets.
        label: The text on or beside the control, in English. Readers see its translation.
        do: Called when the reader presses the button or sets the field.
        hint: The tooltip.
        caption: The text that readers see instead of the label, which programs use as the name.
            By default they see the label in sentence case.
        value: The initial value. A field with options defaults to the first option.
        options: The values to choose from, or a (label, value) pair for each.
        minimum: The minimum of a number.
        maximum: The maximum of a number or a progress bar.
        width: The CSS width; "" is the default width.

    Attributes:
        name: The control's key in its panel, which is its initial label.
    """

    def __init__(
        self,
        kind: ControlKind,
        label: str,
        do: Callable[[], object] | None = None,
        *,
        hint: str = "",
        caption: str = "",
        value: Value = None,
        options: Iterable[Value | Option] = (),
        minimum: float | None = None,
        maximum: float | None = None,
        width: str = "",
    ) -> None:
        self.kind = kind
        self.name = self._label = label
        self.do = do
        self.hint = hint
        self.caption = caption
        self.minimum = minimum
        self.maximum = maximum
        self.width = width
        self.listener: Listener = lambda _: None
        self._options = _label_value_pairs(options)
        self._value = self._options[0][1] if value is None and self._options else value

    def __repr__(self) -> str:
        return f"<{self.kind} {self.name!r}: {self._value!r}>"

    @property
    def label(self) -> str:
        """The text on or beside the control."""
        return self._label

    @label.setter
    def label(self, label: str) -> None:
        if label != self._label:
            self._label = label
            self._notify(label=tr_label(label))

    @property
    def value(self) -> Any:
        """The current value."""
        return self._value

    @value.setter
    def value(self, value: Value) -> None:
        if value != self._value:
            self._value = value
            self._notify(value=value)

    @property
    def options(self) -> tuple[Option, ...]:
        """The options to choose from, as (label, value) pairs."""
        return self._options

    @property
    def shown_options(self) -> list[Option]:
        """The options with their labels in the reader's language."""
        return [(tr_label(label), value) for label, value in self._options]

    @property
    def values(self) -> list[Any]:
        """The values to choose from."""
        return [value for _, value in self._options]

    def set_options(self, options: Iterable[Value | Option]) -> None:
        """Replace the options, keeping the selected value if it is still among them."""
        offered = _label_value_pairs(options)
        if offered == self._options:
            return
        self._options = offered
        if self._value not in self.values:
            self._value = offered[0][1] if offered else None
        self._notify(options=[list(each) for each in self.shown_options], value=self._value)

    def accept(self, raw_value: object) -> Value:
        """Validate a value from the reader and return it, clamped or converted as needed.

        Raises:
            ValueError: The control cannot take this value.
        """
        if self.kind in _KINDS_WITH_OPTIONS:
            for _, value in self._options:
                if value == raw_value:
                    return value
        elif self.kind == "check" and isinstance(raw_value, bool):
            return raw_value
        elif self.kind == "text" and isinstance(raw_value, str):
            return well_formed(raw_value)
        elif self.kind == "number" and _is_integer(raw_value):
            clamped = raw_value if self.minimum is None else max(raw_value, self.minimum)
            return int(clamped if self.maximum is None else min(clamped, self.maximum))
        error = ValueError(f"{self.name} cannot be {raw_value!r:.60}")
        field = tr_label(self.name)
        if self.kind == "number":
            raise refusal(error, tr('The field "{field}" takes a whole number.', field=field))
        raise refusal(error, tr('The field "{field}" does not offer that value.', field=field))

    def resend(self) -> None:
        """Send the value again, because a reader's field shows one that was not accepted."""
        self._notify(value=self._value)

    def to_plain(self) -> dict[str, Json]:
        """Return the control as JSON data, omitting default values."""
        label = tr_label(self._label)
        plain: dict[str, Json] = {"name": self.name, "kind": self.kind, "label": label}
        if self.kind != "button":
            plain["value"] = self._value
            if self.do is not None:  # other fields only hold a value for a button
                plain["acts"] = True
        if self._options:
            plain["options"] = [list(each) for each in self.shown_options]
        more = {"hint": self.hint, "least": self.minimum, "most": self.maximum, "width": self.width}
        more["caption"] = self.caption
        return plain | {name: each for name, each in more.items() if each not in {"", None}}

    def _notify(self, **changed: Json) -> None:
        """Report this control's changed attributes to its listener."""
        self.listener({"type": "control", "control": self.name, **changed})


def well_formed(text: str) -> str:
    """Replace lone surrogates, which a browser's text can contain and UTF-8 cannot."""
    return text.encode(errors="replace").decode()


def _label_value_pairs(options: Iterable[Value | Option]) -> tuple[Option, ...]:
    return tuple(each if isinstance(each, tuple) else (str(each), each) for each in options)


def _is_integer(raw_value: object) -> TypeGuard[int | float]:
    """Return whether a value is a whole number, which JavaScript may send as a float."""
    if isinstance(raw_value, bool):
        return False
    return isinstance(raw_value, int) or (isinstance(raw_value, float) and raw_value.is_integer())


class Panel:
    """The controls of one view, in rows, with the error line under them.

    Args:
        rows: The controls.

    Attributes:
        last_error: The latest error, as (the control's label, the message); two empty strings if
            there is none.

    Raises:
        ValueError: Two controls have the same name.
    """

    def __init__(self, rows: Sequence[Sequence[Control]]) -> None:
        self.rows = rows
        self.last_error = ("", "")
        self._by_name: dict[str, Control] = {}
        self._listeners: list[Listener] = []
        for control in (each for row in rows for each in row):
            if control.name in self._by_name:
                raise ValueError(f"two controls are called {control.name!r}")
            self._by_name[control.name] = control
            control.listener = self._notify

    def __getitem__(self, name: str) -> Control:
        return self._by_name[name]

    def __contains__(self, name: object) -> bool:
        return name in self._by_name

    def listen(self, listener: Listener) -> None:
        """Register a listener for all future changes.

        A change is {"type": "control", "control": its name, ...} with the changed fields of
        `to_plain`, or {"type": "complaint", "label": ..., "text": ...}. A complaint's label
        identifies its source, and "caption" has that label's translation, if there is one.
        """
        self._listeners.append(listener)

    def forget(self, listener: Listener) -> None:
        """Unregister a listener."""
        self._listeners.remove(listener)

    def set_error(self, label: str = "", text: str = "") -> None:
        """Show an error for a control, or clear the error if called without arguments."""
        if (label, text) != self.last_error:
            self.last_error = (label, text)
            self._notify({"type": "complaint", **self._complaint()})

    def handle_command(self, command: Mapping[str, Any]) -> None:
        """Handle a button press or a field change from the reader.

        Args:
            command: {"type": "press", "control": name}, or type "set" with an additional "value".

        Raises:
            ValueError: There is no such control, or it cannot take the value.
        """
        control = self._by_name.get(str(command.get("control")))
        if control is None:
            raise ValueError(f"there is no control {command.get('control')!r:.60}")
        if command.get("type") == "set":
            try:
                value = control.accept(command.get("value"))
            except ValueError:
                control.resend()
                raise
            if value == control.value:
                if value != command.get("value"):  # a number beyond its bounds
                    control.resend()
                return
            control.value = value
        if control.do is not None:
            control.do()

    def to_plain(self) -> dict[str, Json]:
        """Return {"rows": [[control, ...], ...], "complaint": {"label": ..., "text": ...}}."""
        return {
            "rows": [[each.to_plain() for each in row] for row in self.rows],
            "complaint": self._complaint(),
        }

    def _complaint(self) -> dict[str, Json]:
        label, text = self.last_error
        complaint: dict[str, Json] = {"label": label, "text": text}
        if (caption := tr_label(label)) != label:
            complaint["caption"] = caption
        return complaint

    def _notify(self, change: dict[str, Json]) -> None:
        """Pass a change to all listeners."""
        for listener in list(self._listeners):
            listener(change)
