//! Renders a sequence diagram in Mermaid syntax, for READMEs and wikis.

use std::fmt::Write;

use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_data::narration::format_duration;

use super::{Delivery, Diagram, DiagramRow};

/// Escapes text for Mermaid: characters that would end the text or start other syntax become entities.
fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    // After these words, Mermaid takes `:#…;` for a colour. Elsewhere colons stay, so that clocks are readable.
    let may_have_colour = text.contains("style") || text.contains("classDef");
    for c in text.chars() {
        match c {
            ':' if !may_have_colour => out.push(c),
            '#' | ':' | ';' | '<' | '>' | '&' | '%' | '"' | '\\' => _ = write!(out, "#{};", u32::from(c)),
            _ if c.is_control() => out.push(' '),
            _ => out.push(c),
        }
    }
    // Mermaid rejects empty text.
    if out.trim().is_empty() { "…".into() } else { out }
}

impl Diagram {
    /// Renders the diagram in Mermaid syntax. Mermaid has only horizontal arrows, so a delayed message is drawn at its
    /// arrival, with a note at the time it was sent.
    pub fn to_mermaid(&self) -> String {
        let mut text = String::from("sequenceDiagram\n");
        let mut line = |content: String| text.push_str(&format!("    {content}\n"));
        for (index, participant) in self.participants.iter().enumerate() {
            let kind = if participant.is_client { "actor" } else { "participant" };
            line(format!("{kind} p{index} as {}", escape(&participant.name)));
        }
        let all_columns = match self.participants.len() {
            1 => "p0".to_string(),
            count => format!("p0,p{}", count - 1),
        };
        for row in &self.rows {
            match row {
                DiagramRow::Time(time) => {
                    line(format!("Note over {all_columns}: {}", format_duration(time.since(SimTime::ZERO))))
                }
                DiagramRow::Rule(content) => line(format!("Note over {all_columns}: {}", escape(content))),
                DiagramRow::Note(column, content) => line(format!("Note over p{column}: {}", escape(content))),
                DiagramRow::Violation(column, content) => {
                    let over = column.map_or(all_columns.clone(), |column| format!("p{column}"));
                    line("rect rgba(213, 94, 0, 0.3)".into());
                    line(format!("Note over {over}: {}", escape(content)));
                    line("end".into());
                }
                DiagramRow::Message(arrow) if arrow.delivery == Delivery::LaterRow => {
                    line(format!("Note over p{}: sends {}", arrow.from, escape(&arrow.text)));
                }
                DiagramRow::Arrival(_, arrow) | DiagramRow::Message(arrow) => {
                    let head = match (arrow.delivery, arrow.is_response) {
                        (Delivery::Lost, false) => "-x",
                        (Delivery::Lost, true) => "--x",
                        (_, false) => "->>",
                        (_, true) => "-->>",
                    };
                    line(format!("p{}{head}p{}: {}", arrow.from, arrow.to, escape(&arrow.text)));
                }
            }
        }
        text
    }
}
