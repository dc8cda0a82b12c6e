"""Read an answer as a student typed or pasted it. Start with `forms.py`, the kinds of answers.

`quantities.py` and `number_words.py` read numbers, `readings.py` finds what else a number may mean,
`pasted_text.py` cleans up text, and `wordings.py` has the earlier texts of reworded choices.
"""
