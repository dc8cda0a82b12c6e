"""Read an instructor's tables, as CSV or .xlsx: the class list, the overrides and the words.

`files.py` reads each of them into rows, with `table.py` for text and `workbook.py` for .xlsx.
`decisions.py` finds the columns of the overrides and the words. `classlist.py` finds the students:
`headings.py` knows the headings and finds their row, `platforms.py` recognizes the exports of
Canvas, Moodle and Blackboard, `worksheet.py` knows Moodle's grading worksheet, `columns.py` chooses
the columns with IDs and names, and `rows.py` separates students from titles, totals and footers.
"""
