"""Writes each table of tables.json in the dialects of Python's csv and of pandas, into the current folder."""

import csv
import json
from pathlib import Path

import pandas


def write(name: str, rows: list[list[str]], dialect: str = "excel", encoding: str = "utf-8") -> None:
    with Path(name).open("w", newline="", encoding=encoding) as file:
        csv.writer(file, dialect).writerows(rows)


def without_last_empty_cells(row: list[str]) -> list[str]:
    return row if row[-1] else without_last_empty_cells(row[:-1])


for number, rows in enumerate(json.loads(Path("tables.json").read_text("utf-8"))):
    write(f"{number}.python.csv", rows)
    write(f"{number}.python-unix.csv", rows, "unix")
    write(f"{number}.python-tab.tsv", rows, "excel-tab")
    write(f"{number}.python-1252.csv", rows, encoding="cp1252")
    write(f"{number}.python-short-rows.csv", [without_last_empty_cells(row) for row in rows])
    frame = pandas.DataFrame(rows[1:], columns=rows[0])
    frame.to_csv(f"{number}.pandas-index.csv")
    frame.to_csv(f"{number}.pandas-semicolon.csv", sep=";", index=False, encoding="utf-8-sig")
    frame.to_csv(f"{number}.pandas-utf16.tsv", sep="\t", index=False, encoding="utf-16")
    frame.to_excel(f"{number}.pandas.xlsx", index=False)
