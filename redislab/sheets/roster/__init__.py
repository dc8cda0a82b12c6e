"""Parse a course's student roster (CSV or .xlsx), for making and grading exercise sheets.

Start with `classlist.py`, which takes the following steps.
`table.py` turns delimited text into rows, and `workbook.py` does the same for .xlsx files.
`headings.py` knows the headings and finds their row, `platforms.py` recognizes the exports of
Canvas, Moodle and Blackboard, `columns.py` chooses the columns with IDs and names, and `rows.py`
separates students from titles, totals and footers.
"""
