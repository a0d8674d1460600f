/**
 * The style of every page. Colours are never the only distinction: shape, height or a word repeats
 * them.
 */

import { PLOT_HEIGHTS } from "./plot-legend.js";

const LIGHT = `
--bg:#fff;--soft:#f5f6f8;--ink:#15181d;--dim:#5a626e;--line:#dfe3e8;--edge:#7a8491;
--bad:#c0320c;--bad-soft:#fdece6;--good:#0b7557;--warn:#8a5a00;--on:#fff;
--unsure:#d98a00;--unsent:#e9b9a8;--tail:#b0248f;--write:#2463c4;--quiet:#7a8695;--fault:#71559c;--fault-soft:#efeaf6;--focus:#2463c4;`;

/** The colours of the light theme by name, for pictures that stand outside a page. */
export const COLOURS_OF_LIGHT: ReadonlyMap<string, string> = new Map(
  [...LIGHT.matchAll(/--([a-z-]+):([^;]+);/g)].map(([, name = "", colour = ""]) => [name, colour]),
);

export const STYLE = `
:root{color-scheme:light dark;
${LIGHT}
--font:Inter,system-ui,-apple-system,"Segoe UI",Roboto,sans-serif;--mono:ui-monospace,SFMono-Regular,Menlo,Consolas,"Liberation Mono",monospace}
@media (prefers-color-scheme:dark){:root:not([data-theme=light]){
--bg:#101318;--soft:#191d24;--ink:#eceef1;--dim:#a2abb8;--line:#2b313a;--edge:#717b89;
--bad:#ff8b66;--bad-soft:#3a1d14;--good:#53c7a1;--warn:#e2b04d;--on:#15181d;
--unsure:#e2b04d;--unsent:#74453a;--tail:#f58ad9;--write:#6ca4ff;--quiet:#667280;--fault:#b89ee2;--fault-soft:#231e30;--focus:#8cb8ff}}
*{box-sizing:border-box}
[hidden]{display:none!important}
html,body{margin:0}
body{background:var(--bg);color:var(--ink);font:13px/1.5 var(--font);font-variant-numeric:tabular-nums;overflow-wrap:anywhere}
h1,h2,h3,p,ol,ul,dl,dd{margin:0;padding:0}
ol,ul{list-style:none}
button{font:inherit;color:inherit;background:none;border:1px solid var(--line);border-radius:6px;padding:2px 9px;min-height:26px;cursor:pointer;white-space:nowrap}
button:hover{border-color:var(--edge)}
button[aria-pressed=true]{background:var(--ink);color:var(--bg);border-color:var(--ink)}
:focus-visible{outline:2px solid var(--focus);outline-offset:1px}
a{color:var(--focus);text-underline-offset:2px}
input,select{font:inherit;color:var(--ink);background:var(--bg);border:1px solid var(--edge);border-radius:6px;padding:3px 8px;min-width:0;max-width:100%}
.grow{flex:1}
.sr{position:absolute;width:1px;height:1px;overflow:hidden;clip-path:inset(50%);white-space:nowrap}
.skip{position:absolute;left:-999px}
.skip:focus{left:8px;top:8px;z-index:9;background:var(--bg);padding:6px}
.note{color:var(--dim)}
.invalid{color:var(--bad)}
.valid{color:var(--good)}
.unknown{color:var(--warn)}
pre,code{font-family:var(--mono);font-size:12px}
.trace{margin-top:12px}
.trace h3{font-size:13px}
.trace label{display:inline-flex;align-items:center;gap:6px;min-height:26px;cursor:pointer}
.trace>div{max-height:max(420px,75vh);overflow:auto;margin-top:4px;padding:6px 10px;border-radius:6px;background:var(--soft)}
.trace table{font:12px/18px var(--mono);border-collapse:collapse;width:100%;table-layout:auto}
.trace td,.trace th{position:static;padding:0 12px 0 0;border:0;background:none;color:inherit;font:inherit;text-align:left;vertical-align:top;white-space:nowrap}
.trace td:last-child{white-space:pre-wrap;width:100%;max-width:none;text-align:left}
.trace .is-request{font-weight:700}
.trace .is-unusual{color:var(--warn)}
.trace .is-failure{color:var(--bad);font-weight:700}
.trace .is-other{color:var(--dim)}
.trace .is-event td:last-child{font-family:var(--font)}
.trace:not(:has(:checked)) .is-other{display:none}
.trace mark{background:var(--bad-soft);color:var(--bad)}
pre{margin:0 0 6px;white-space:pre-wrap;background:var(--soft);padding:9px 11px;border-radius:6px}

.top{display:flex;align-items:center;gap:8px;padding:7px 20px;border-bottom:1px solid var(--line)}
.top span{flex:1;color:var(--dim);overflow:hidden;white-space:nowrap;text-overflow:ellipsis}
#report main{max-width:1760px;margin:0 auto;display:grid;grid-template:"lead side" auto "evidence side" 1fr/minmax(0,1fr) clamp(380px,37%,620px)}
#lead{grid-area:lead;padding:14px 24px 16px 20px}
#subject{color:var(--dim);font-size:14px;margin-bottom:4px}
#subject b{color:var(--ink);font-size:17px;margin-right:6px}
#side{grid-area:side;border-left:1px solid var(--line);min-width:0}
#scorecard{padding:16px 20px 14px}
#panel{position:sticky;top:0;max-height:100vh;border-top:1px solid var(--line);display:flex;flex-direction:column}
#evidence{grid-area:evidence}
#evidence>section{padding:10px 20px 14px;border-top:1px solid var(--line);min-width:0}

h1{display:flex;align-items:center;gap:10px;font-size:28px;line-height:34px;font-weight:500;letter-spacing:-.02em}
h1 .glyph{width:28px;height:28px}
h1 span span{font-weight:700}
.cause{font-size:16px;line-height:23px;letter-spacing:-.008em;margin-top:6px;max-width:54em;text-wrap:pretty}
.service{margin-top:6px}
.failures{max-height:7em;overflow:auto;margin:4px 0 0}
.why,.meaning{color:var(--dim)}
.meaning{margin-top:4px;max-width:70em}
.findings h2{margin-top:12px;font-size:16px}
.findings h2 .link{color:var(--ink)}
.findings h2~.cause{font-size:15px;line-height:22px;margin-top:0;max-width:65em}
.findings li:has(h2){padding-left:12px;border-left:3px solid var(--line)}
.findings li:has([aria-current=true]){border-color:var(--bad)}
#trials table{font-size:12px;line-height:15px}
#trials tr>*{padding:3px 10px 3px 0;border-bottom:1px solid var(--line);white-space:normal;overflow-wrap:normal}
#trials thead th{vertical-align:bottom}
#trials tbody th{color:var(--ink);min-width:11em}
#trials td.invalid{font-weight:700}
#trials small{display:block;color:var(--dim);font-size:11px}
#trials button{display:block}
.cut{display:flex;align-items:center;gap:3px;min-height:26px;white-space:nowrap}
.cut svg{flex:none;fill:none;stroke:var(--ink);stroke-width:1.5}
.cut .blocked{stroke:var(--edge);opacity:.6}
.cut .stop{stroke:var(--bad);stroke-width:2}
.nodes{padding:0 5px;border-radius:4px;line-height:20px;background:var(--fault-soft)}
.names{display:grid;font-size:11px;line-height:12px;color:var(--fault)}
.names span{grid-area:1/1;max-height:48px;overflow:hidden;overflow-wrap:normal;padding-left:3px;border-left:1px solid var(--edge)}
#plots-names{margin:2px 0 -4px 48px}
#lanes-names{position:absolute;z-index:1;pointer-events:none}
#lanes-names span{max-height:36px;border:0}
.glyph{flex:none;width:13px;height:13px;align-self:center}
.glyph circle,.glyph .face{fill:currentColor;stroke:none}
.glyph path{fill:none;stroke:var(--bg);stroke-width:2.8;stroke-linecap:round;stroke-linejoin:round}
.name{all:unset;cursor:pointer;font-weight:600;color:var(--ink);border-bottom:1.5px solid var(--line)}
.name:hover,.name.marked{border-color:currentColor;background:var(--soft)}
.name:focus-visible{outline:2px solid var(--focus);border-radius:3px}
.name.fault{color:var(--fault)}
#scorecard h2{margin-top:12px}
#scorecard tr>*{padding:4px 12px 4px 0;vertical-align:baseline;white-space:normal}
#scorecard tr+tr{border-top:1px solid var(--line)}
#scorecard tr>:not(.note){font-size:14px;font-weight:600;overflow-wrap:break-word}
#scorecard th{color:var(--ink);min-width:130px}
#scorecard td.note{font-size:12px;line-height:16px;padding-right:0}
#scorecard .glyph{margin-right:6px;vertical-align:-1px}
.link{all:unset;cursor:pointer;color:var(--dim);text-decoration:underline;text-underline-offset:3px;line-height:24px}
.link:focus-visible{outline:2px solid var(--focus)}

.bar{display:flex;align-items:center;gap:8px;flex-wrap:wrap;min-height:28px}
h2{font-size:13px;line-height:20px;font-weight:600}
.bar h2{font-size:15px}
.bar output{color:var(--dim)}
.group{display:inline-flex}
.group button{border-radius:0;margin-left:-1px}
.group button:first-child{border-radius:6px 0 0 6px}
.group button:last-child{border-radius:0 6px 6px 0}
#rows:has(:only-child){display:none}
#pager{display:inline-flex;align-items:center;gap:6px;color:var(--dim)}
#filters button{margin-right:4px;border-color:var(--ink);border-radius:13px}

#picture{margin-top:4px}
#picture svg{display:block}
#report svg text{font:500 12px var(--font);fill:var(--ink)}
#report svg text.dim{fill:var(--dim);font-weight:400}
#report svg text.red{fill:var(--bad);font-weight:600}
#report svg text.purple{fill:var(--fault);font-weight:600}
#report svg text.amber{fill:var(--warn);font-weight:600}
svg .bar rect{stroke-width:1.5;stroke:var(--write);fill:var(--write)}
#report svg .bar text{fill:var(--on);font-weight:600}
svg .bar.read rect{fill:var(--bg);stroke:var(--edge)}
#report svg .bar.read text{fill:var(--ink)}
svg .bar.bad rect{fill:var(--bg);stroke:var(--bad)}
#report svg .bar.bad text{fill:var(--bad)}
svg .bar.failed rect{fill:none;stroke:var(--line)}
#report svg .bar.failed text{fill:var(--dim);font-weight:400}
svg [data-operation],svg [data-fault],svg [data-node]{cursor:pointer}
svg .bar:hover rect,svg .marked>rect{stroke:var(--ink);stroke-width:2}
.transaction>rect{fill:var(--soft);stroke:var(--edge)}
.strip{fill:var(--soft);stroke:var(--edge)}
.strip.old{fill:var(--bad-soft);stroke:var(--bad)}
.row{stroke:var(--line)}
.moment{stroke:var(--ink);stroke-dasharray:3 3}
.arrow{stroke-width:1.5;fill:none;stroke:var(--edge)}
.arrow.write{stroke:var(--write)}
.arrow.bad{stroke:var(--bad)}
.arrow.dashed{stroke-dasharray:2 3}
.arrow.order{stroke:var(--ink)}
.step rect{fill:var(--ink);stroke:var(--bg)}
.step.bad rect{fill:var(--bad)}
#report svg .step text{fill:var(--bg);font-size:11px;font-weight:600}
table.order{margin-top:8px}
table.order tr>*{padding:3px 14px 3px 0;border-bottom:1px solid var(--line);white-space:normal;vertical-align:top}
table.order tr>:first-child{white-space:nowrap}
.fill-write{fill:var(--write)}
.fill-bad{fill:var(--bad)}
.fill-plain{fill:var(--edge)}
.ground{fill:var(--bg)}
.cross{stroke:var(--bg);stroke-width:1.6}
.hatch{fill:var(--fault-soft)}
.hatch-line{stroke:var(--fault);opacity:.45}
.replica rect{fill:var(--soft);stroke:var(--edge)}
.replica.differs rect{fill:var(--bad-soft);stroke:var(--bad)}

#legend{display:flex;flex-wrap:wrap;gap:0 28px;margin-top:4px}
#lanes{position:relative;margin:4px -20px 0;user-select:none}
#lanes canvas{position:absolute;display:block}
#plot{cursor:crosshair;touch-action:pan-y}
#overview{cursor:grab;touch-action:pan-y}
#heads{position:relative;z-index:1;pointer-events:none}
#heads div{position:absolute;left:20px;width:142px;line-height:15px;font-size:12px;overflow:hidden}
#heads b{font-weight:600;display:block}
#heads span{color:var(--dim);display:block;white-space:pre;font-size:11px}
#heads button{all:unset;position:absolute;left:76px;width:78px;line-height:15px;font-size:11px;color:var(--dim);text-align:right;pointer-events:auto;cursor:pointer;white-space:nowrap;overflow:hidden;text-overflow:ellipsis}
#heads button.marked,#heads button:hover{color:var(--ink);font-weight:600}
#cursor{position:absolute;top:48px;bottom:0;z-index:2;background:var(--ink);pointer-events:none}
#cursor.range{background:var(--write);opacity:.18}
#tip{position:absolute;z-index:3;pointer-events:none;background:var(--ink);color:var(--bg);border-radius:6px;padding:5px 9px;font-size:12px;line-height:17px;max-width:300px;white-space:pre-line}

[role=tablist]{display:flex;padding:6px 14px 0;border-bottom:1px solid var(--line)}
[role=tab]{border:0;border-radius:0;padding:4px 6px 7px;font-size:12px;color:var(--dim);border-bottom:2px solid transparent}
[role=tab][aria-selected=true]{color:var(--ink);font-weight:600;border-color:var(--ink)}
#details{position:relative;flex:1;overflow:auto;padding:14px 20px 24px;scrollbar-width:thin}
#details h2{margin-bottom:6px}
#details p code{white-space:nowrap}
#details *~h2{margin-top:20px}
.steps li{display:grid;grid-template-columns:52px 1fr;gap:10px;padding:4px 0}
.steps time{color:var(--dim);text-align:right;white-space:nowrap}
details{margin-top:16px}
#performance details{margin-top:4px}
summary{cursor:pointer;color:var(--dim)}
.levels li{display:flex;gap:9px;align-items:center;padding:2px 0}
.list button{display:flex;gap:8px;width:calc(100% + 16px);margin:0 -8px;text-align:left;border:0;padding:4px 8px;white-space:normal}
.list button:hover{background:var(--soft)}
.list button[aria-current=true]{background:var(--soft);font-weight:600}
.list time{margin-left:auto;color:var(--dim);font-weight:400;white-space:nowrap}
dl{display:grid;grid-template-columns:auto 1fr;gap:4px 14px}
dt{color:var(--dim)}
.situations{margin:4px 0 8px}
.situations dt{min-width:3ch;text-align:right;font-variant-numeric:tabular-nums}
.items{list-style:disc;margin:2px 0 8px 18px}
details.zeros{margin:2px 0}
.reasons{display:block}
.reasons dt{color:var(--ink)}
.reasons dd{color:var(--dim);margin-bottom:6px}
.check{display:grid;grid-template-columns:14px 1fr auto;gap:0 9px;padding:8px 0;border-bottom:1px solid var(--line)}
.check p{grid-column:2/4;color:var(--dim)}
.share{display:grid;grid-template-columns:92px 1fr 46px 46px;gap:6px;align-items:center;padding:3px 0}
.share svg{height:12px;width:100%}
.share b,.share span:last-child{text-align:right;white-space:nowrap}
.share b{color:var(--bad)}
.share span:last-child{color:var(--dim)}
table{border-collapse:collapse;width:100%}
th{text-align:left;font-weight:500;color:var(--dim)}
td,th{padding:0 6px 0 0;white-space:nowrap}
#details td:nth-child(3){max-width:120px;overflow:hidden;text-overflow:ellipsis}
td:last-child,th:last-child{padding-right:0}
#details tr>:last-child{text-align:right}
#details tbody tr:hover{background:var(--soft)}
tr.stale td{color:var(--bad)}
td button{all:unset;cursor:pointer;line-height:24px}
td button:focus-visible{outline:2px solid var(--focus)}
.actions{display:flex;gap:6px;flex-wrap:wrap;margin-top:12px}
dialog{border:1px solid var(--line);border-radius:10px;background:var(--bg);color:var(--ink);padding:20px 24px}
dialog::backdrop{background:#0006}
dialog dt{color:var(--ink);font-family:var(--mono)}
dialog dd{color:var(--dim)}

h3{font-size:13px;font-weight:600;margin:14px 0 2px}
#plots h3{margin:0}
h3 .note{font-weight:400;margin-left:6px}
.legend{display:flex;flex-wrap:wrap;gap:0 12px;color:var(--dim);font-size:12px}
.legend b{font-weight:600;color:var(--ink)}
.swatch{display:inline-block;margin-right:5px}
.swatch::before{content:attr(data-symbol)}
.swatch.rule{width:16px;border-top:2px solid;vertical-align:middle}
.swatch.box{width:10px;height:10px;border:1px solid;background:currentColor}
.swatch.hollow{background:none}
.swatch.dashed{border-top-style:dashed}
${[...COLOURS_OF_LIGHT.keys()].map((colour) => `.swatch.${colour}{color:var(--${colour})}`).join("")}
#plots{position:relative;user-select:none;touch-action:pan-y}
#plots canvas{display:block;max-width:100%;cursor:crosshair}
#plots .latency{height:${PLOT_HEIGHTS.latency + 14}px}
#plots .throughput{height:${PLOT_HEIGHTS.throughput + 29}px}
#plots-cursor{position:absolute;top:0;bottom:0;background:var(--write);opacity:.18;pointer-events:none}
.scroll{overflow-x:auto}
.figures{width:auto;min-width:min(100%,640px)}
.figures tr>*{padding:3px 0 3px 20px;max-width:none;text-align:right;border-bottom:1px solid var(--line)}
.figures tr>:first-child{padding:3px 6px 3px 0;text-align:left;color:var(--ink);position:sticky;left:0;background:var(--bg)}

/* Pages about many runs. */
.runs{max-width:1240px;margin:0 auto;padding:18px 20px 60px;font-size:14px}
.runs h1{font-weight:700}
.runs h3{font-size:14px;margin:0 0 4px}
.runs code{font-size:.9em}
.runs section{margin-top:34px}
.runs h2{font-size:18px;margin-bottom:6px}
.runs p,.runs ul,.runs pre{margin-bottom:10px}
.runs p.note{max-width:100ch}
.runs .scroll+*{margin-top:10px}
.runs small{display:block;color:var(--dim);font-size:13px;font-weight:400}
.runs td,.runs th{vertical-align:top;padding:6px 18px 6px 0;border-bottom:1px solid var(--line);white-space:normal;overflow-wrap:normal}
.runs thead th{font-size:13px;white-space:nowrap}
.runs tbody th{color:var(--ink);font-weight:600}
.runs tbody th:has(small){min-width:13em}
.runs .number{text-align:right;white-space:nowrap}
.runs details{margin:0 0 10px}
.runs td details{margin:0}
.runs td details[open]{min-width:min(480px,75vw)}
.runs td summary{white-space:nowrap}
.runs mark{background:var(--soft);color:var(--ink);border:1px solid var(--edge);border-radius:4px;padding:0 6px;font-size:12px;white-space:nowrap}
.runs a .verdict{text-decoration:underline}
.runs a:has(.verdict){color:var(--bad)}
.runs form{display:flex;flex-wrap:wrap;align-items:center;gap:8px 18px;margin:14px 0;color:var(--dim)}
.runs label>*{margin-left:6px}
.runs label{max-width:100%;white-space:nowrap}
.runs select{max-width:16em}
.runs time,.runs dt{white-space:nowrap}
@media (min-width:620px){.score{white-space:nowrap}}
.index tbody th{width:34%}
.index .glyph{margin-right:7px;vertical-align:-1px}
.index th,.index td:last-child small{overflow-wrap:anywhere}
.because{font-size:18px;max-width:70ch;margin:8px 0 12px}
.because .more{font-size:16px}
.verdict{display:inline-flex;align-items:center;gap:7px;font-weight:600;white-space:nowrap}
.plain li{padding:3px 0}
.plain.note li{padding:0}
pre.diagram{white-space:pre;overflow-x:auto}
figure{margin:18px 0 0;min-width:0}
.charts{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,440px),1fr));gap:0 48px}
.picture svg{display:block;max-width:100%;height:auto}
.picture.narrow{display:none}
@media screen and (max-width:619px){
.runs{padding:18px 16px 48px}
.picture.wide,.cards thead{display:none}
.picture.narrow,.cards,.cards tbody,.cards tr{display:block}
.cards tr{border-bottom:1px solid var(--line);padding:10px 0}
.runs .cards tr>*{display:block;width:auto;border:0;padding:2px 0;text-align:left;white-space:normal}
.runs .cards tr>td{display:grid;grid-template-columns:112px minmax(0,1fr);gap:10px;overflow-wrap:anywhere}
.index .cards tr>td{grid-template-columns:72px minmax(0,1fr)}
.cards td::before{content:attr(data-label);color:var(--dim);font-size:13px}}

/* One column: the page scrolls, and a selection opens as a sheet at the lower edge. */
@media (max-width:999px){
#report main{display:flex;flex-direction:column}
#side{display:contents}
.top{padding:7px 16px}
#lead{padding:14px 16px 12px}
#scorecard{padding:0 16px 16px}
#evidence>section{padding:10px 16px 14px}
#lanes{margin:4px -16px 0}
#panel{order:1;position:static;max-height:none}
#details{padding:14px 16px 24px;overflow:visible}
[role=tablist]{padding:6px 9px 0;overflow:auto}
.selected #panel{position:fixed;inset:auto 0 0;max-height:46vh;z-index:5;background:var(--bg);box-shadow:0 -6px 24px #0003}
.selected #details{overflow:auto}
.selected #tabs{display:none}}
/* Narrow: the overview stays at the lower edge as a scrubber. */
@media (max-width:619px){
#report .top span{visibility:hidden}
#example-note{display:none}
#trials thead,#trials td:empty{display:none}
#trials tr{display:grid;grid-template-columns:repeat(3,minmax(0,1fr));padding:6px 0;border-bottom:1px solid var(--line)}
#trials tr>*{border:0;overflow-wrap:break-word}
#trials tbody th{min-width:0;font-weight:600}
#trials tr>:nth-child(-n+2){grid-column:1/-1}
#trials td[data-label]::before{content:attr(data-label);display:block;color:var(--dim);font-size:11px;font-weight:400}
#trials .cut{flex-wrap:wrap}
#report h1{font-size:22px;line-height:28px}
.names{font-size:9px;letter-spacing:-.03em}
.names span{padding-left:2px}
#lanes-names span{max-height:48px}
.trace tr,.trace td:last-child{display:block}
.trace tr{margin-top:4px}
#report{padding-bottom:40px}
#lanes #overview{position:fixed;left:0;bottom:0;z-index:4;border-top:1px solid var(--line);background:var(--bg)}
.selected #panel{bottom:35px}}

@media print{
#report main{display:block}
.top button,#zoom,#plots-zoom,#rows,#pager,#tabs,.skip,#tip,#overview,.link,.actions{display:none!important}
#side,#panel{border:0;position:static;max-height:none}
#details,.scroll,.trace>div{max-height:none;overflow:visible}
section,li,tr,figure,.check{break-inside:avoid}
*{print-color-adjust:exact}
@page{size:A4 landscape;margin:12mm}}
`;
