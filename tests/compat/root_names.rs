//! Imports each documented name of the crate root, so that removing or renaming one does not compile.

#[expect(unused_imports, reason = "the imports are the test")]
use dynamo_sim::{
    Answer, BUILD, Bias, Bound, BoundFit, Calibration, CalibrationFiles, CaseAssumptions, CaseRow, CaseTable, Cause,
    Change, ChangeVerdict, Changes, Check, CheckHarm, CheckHarmKind, CheckOptions, CheckPlan, ChooseOptions,
    CompareOptions, ComparedMean, ComparedQuantile, ComparedSeries, Comparison, ComponentTime, ConsistencyLevel,
    Counterexample, CounterexampleFiles, Coverage, Destination, DominatedSetting, Drills, DryRun, Entry, Error,
    EventKind, Evidence, ExhaustiveCheck, ExhaustiveOptions, Existing, Expectation, FailingRun, FailureDetector,
    Figure, FigureChoice, FigureEdits, FigureScope, Finding, Finds, Fit, FitForecast, FitOptions, FitWarning,
    FitWarningKind, FittedDelay, Frontier, Harm, HarmKind, History, HistoryCheck, HistoryFormat, HistoryOptions, Host,
    ImageFormat, Import, ImportOptions, InputFile, Job, LatencyBand, LatencyBreakdown, LatencyComponent,
    LatencyEstimate, Layout, LengthError, Levels, Listing, Load, LoadLimit, Measurements, Member, Merge, Nines,
    NinesSetting, NodeId, OperationRow, Operations, OutputError, Parameters, Peer, PeerSelection, PlacementRequest,
    Plan, Playback, PlaybackOptions, PlotOptions, Plots, Policies, PolicyContext, Precision, PredictOptions,
    PredictedSetting, Prediction, Problem, Progress, Property, PropertyGuarantee, Query, QueryError, Reconciliation,
    Replay, Replica, ReplicaPlacement, ReplicaSelection, Request, RequestKind, RequestResult, Response, Results, Risk,
    Round, Run, RunValue, Scenario, ScenarioSize, Seeds, SeriesPoint, Setting, SettingFit, SettingPrecision, Shard,
    ShardResult, ShrinkOptions, Sibling, Source, SpotCheck, StaleReads, Status, StoryFinding, Sweep, SweepWriter,
    Threads, Trace, TraceFormat, TradeOff, Turn, UserMetric, UserValue, Worker, coverage_points, fail_policy,
    field_paths, figure_names, history, metric_paths, metrics_by_topic, parse, plot_all, program, results_schema, ring,
    schema, store, version, write_file,
};
