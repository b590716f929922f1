// Reads the diagram of `oversells_amid_other_commands` as the browser has laid it out.
const all = (parent, selector) => [...parent.querySelectorAll(selector)];
const box = (element) => element.getBoundingClientRect();
const sides = all(document, "section");
const lanes = sides.map((side) => all(side, ".names span").map((name) => name.textContent));
const laneAt = (x) => lanes[0][all(sides[0], ".lane").findIndex((lane) => Math.abs(box(lane).left - x) < 2)];

// The page opens at the first difference.
const selected = box(document.querySelector("li.selected"));
const isInRow = ({ top, bottom }) => selected.top < top && bottom < selected.bottom;
const [arrow, dot] = all(sides[0], ".request").map(box).filter(isInRow);
const arrowLanes = [arrow.left, (dot.left + dot.right) / 2, arrow.right].map(laneAt);

document.getElementById("source").textContent = "";
sides[1].querySelector("li.difference").dispatchEvent(new MouseEvent("mouseover", { bubbles: true }));
const source = document.getElementById("source").innerText.replace(/^src\/servers.rs:\d+: /, "");

document.dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowRight" }));
const twin = document.querySelector("li.selected");
return {
  lanes,
  isSideBySide: box(sides[0]).right <= box(sides[1]).left && box(sides[1]).right <= innerWidth,
  sales: sides.map((side) => all(side, "li").filter((row) => row.textContent.includes("MULTI")).length),
  arrow: arrowLanes,
  source,
  afterRightKey: [twin.closest("section").querySelector("h2").textContent, twin.firstChild.textContent, twin.matches(".difference")],
};
