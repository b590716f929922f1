//! Survival curves: the part of the bugs that a search has not found yet, against its cost.

use crate::{
    cell::{Cost, short},
    columns::Column,
    tables::Results,
};
use delay::Algorithm;
use plotters::prelude::*;
use std::{error::Error, path::Path};

/// More would be unreadable. The colours are Okabe and Ito's.
const DRAWN: [(Column, RGBColor); 8] = [
    (Column::plain(Algorithm::Random), RGBColor(0x99, 0x99, 0x99)),
    (Column::plain(Algorithm::Pct), RGBColor(0xe6, 0x9f, 0x00)),
    (Column::plain(Algorithm::Pb), RGBColor(0xcc, 0x79, 0xa7)),
    (Column::plain(Algorithm::Pos), RGBColor(0xd5, 0x5e, 0x00)),
    (Column::plain(Algorithm::Ss), RGBColor(0x56, 0xb4, 0xe9)),
    (Column::plain(Algorithm::Ses), RGBColor(0x00, 0x72, 0xb2)),
    (Column::Portfolio, RGBColor(0x00, 0x9e, 0x73)),
    (Column::Default, RGBColor(0x00, 0x00, 0x00)),
];

const POINTS: u32 = 160;

pub(crate) fn draw(results: &Results<'_>, cost: Cost, file: &Path) -> Result<(), Box<dyn Error>> {
    let (least, most, unit) = match cost {
        Cost::Seconds => (1e-4, results.options.budget.as_secs_f64(), "time"),
        Cost::Steps | Cost::Tries => (1e1, 1e8, "steps"),
    };
    let root = SVGBackend::new(file, (820, 420)).into_drawing_area();
    root.fill(&WHITE)?;
    let mut chart = ChartBuilder::on(&root)
        .margin(20)
        .x_label_area_size(44)
        .y_label_area_size(60)
        .build_cartesian_2d((least..most).log_scale(), 0.0..100.0)?;
    let font = ("sans-serif", 16);
    chart
        .configure_mesh()
        .max_light_lines(0)
        .x_desc(unit)
        .y_desc("bugs not found yet")
        .x_label_formatter(&|value| short(cost, *value))
        .y_label_formatter(&|value| format!("{value:.0} %"))
        .label_style(font)
        .draw()?;
    for (column, colour) in DRAWN {
        let cells: Vec<_> = results.rows.iter().map(|row| results.cell(row, column)).collect();
        let left = |spent| {
            100.0 * cells.iter().map(|cell| 1.0 - cell.share(cost, spent)).sum::<f64>() / cells.len().max(1) as f64
        };
        let spent = (0..=POINTS).map(|point| least * (most / least).powf(f64::from(point) / f64::from(POINTS)));
        let style = colour.stroke_width(2);
        chart
            .draw_series(LineSeries::new(spent.map(|spent| (spent, left(spent))), style))?
            .label(column.name())
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 20, y)], style));
    }
    chart
        .configure_series_labels()
        .position(SeriesLabelPosition::UpperRight)
        .background_style(WHITE)
        .label_font(font)
        .draw()?;
    Ok(root.present()?)
}
