using GrainDb.Api.Access;
using GrainDb.Api.Changes;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Sagas;

internal static class SagaRoutes
{
    private const string Root = "/v1/sagas";
    private const string One = "/v1/sagas/{id}";
    private const string Step = "/v1/sagas/{id}/steps/{step}";
    private const string Definitions = "/v1/saga-definitions";
    private const string Definition = "/v1/saga-definitions/{name}/{version}";

    private static readonly ErrorCode[] Bodies = [ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType];
    private static readonly ErrorCode[] Reads = [ErrorCode.Overloaded, ErrorCode.Unavailable];
    private static readonly ErrorCode[] Writes = [.. Reads, .. Bodies, ErrorCode.OutcomeUnknown];

    public static void MapSagas(
        this IEndpointRouteBuilder routes,
        Operations operations,
        SagasApi sagas,
        SagaActionsApi actions,
        SagaDefinitionsApi definitions,
        SagaEventsApi events
    )
    {
        routes.MapDefinitions(operations, definitions);
        routes.MapStart(operations.Endpoint("saga_start", sagas.StartAsync));
        routes.MapList(operations.Endpoint("saga_list", sagas.ListAsync));
        routes.MapGet(operations.EndpointWithOwnRoom("saga_find", sagas.GetAsync));
        routes.MapHistory(operations.EndpointWithOwnRoom("saga_history", sagas.HistoryAsync));
        routes.MapEvents(events.GetAsync);
        routes.MapActions(operations, actions);
        routes.MapStepActions(operations, actions);
    }

    private static void MapDefinitions(
        this IEndpointRouteBuilder routes,
        Operations operations,
        SagaDefinitionsApi definitions
    )
    {
        routes
            .Map("PUT", Definition, operations.Endpoint("saga_definition_put", definitions.PutAsync))
            .Described()
            .OfDefinition()
            .Needs(Repetition.Declarer)
            .WithName("putSagaDefinition")
            .WithSummary("Store a saga definition")
            .WithDescription(
                "A stored definition never changes; store a changed one as a new version. "
                    + "Every API key that can read a definition can repeat it. "
                    + "The JSON is checked first, then the steps, then the services. "
                    + "An error lists everything that the first failed check found. "
                    + "In the input of a step, strings like $.id, $.input.x[0].y, $.steps.name.x or $.signals.name.x "
                    + "stand for values of the saga. Other syntax of JSONPath is refused."
            )
            .WithJsonBody(typeof(SagaDefinitionBody), required: true)
            .WithAnswer(StatusCodes.Status201Created, "Stored.", typeof(SagaDefinitionDocument))
            .WithAnswer(
                StatusCodes.Status200OK,
                "The same definition was stored before.",
                typeof(SagaDefinitionDocument)
            )
            .WithResponseHeader("Location", "The definition, if this request stored it.")
            .WithIdempotency()
            .WithErrors([.. Writes, ErrorCode.SagaDefinitionExists]);
        routes
            .Map("GET", Definition, operations.Endpoint("saga_definition_find", definitions.GetAsync))
            .Described()
            .OfDefinition()
            .WithName("getSagaDefinition")
            .WithSummary("Get a saga definition")
            .WithDescription("The definition with all defaults.")
            .WithAnswer(StatusCodes.Status200OK, "The definition.", typeof(SagaDefinitionDocument))
            .WithErrors([.. Reads, ErrorCode.SagaDefinitionNotFound]);
        routes
            .Map("GET", Definitions, operations.Endpoint("saga_definition_list", definitions.ListAsync))
            .Described()
            .WithName("listSagaDefinitions")
            .WithSummary("List saga definitions")
            .WithDescription("By name and version.")
            .Paged()
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(SagaDefinitionPageDocument))
            .WithErrors(Reads);
    }

    private static void MapStart(this IEndpointRouteBuilder routes, RequestDelegate start) =>
        routes
            .Map("POST", Root, start)
            .Described()
            .WithName("startSaga")
            .Needs(Permission.Writer)
            .WithSummary("Start a saga")
            .WithDescription("Starts a saga once for its id. From then on it runs to its end, also when nodes fail.")
            .WithJsonBody(typeof(SagaStartBody), required: true)
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The start is durable, by this request or an earlier one with the same content.",
                typeof(SagaDocument)
            )
            .WithResponseHeader("Location", "The saga.")
            .WithIdempotencyBesideId()
            .WithErrors([
                .. Writes,
                ErrorCode.MemoryFull,
                ErrorCode.SagaDefinitionNotFound,
                ErrorCode.IdempotencyMismatch,
                ErrorCode.RegionNotFound,
            ]);

    private static void MapList(this IEndpointRouteBuilder routes, RequestDelegate list) =>
        routes
            .Map("GET", Root, list)
            .Described()
            .WithName("listSagas")
            .WithSummary("List sagas")
            .WithDescription("Newest first, by their start. The pages together have every saga once.")
            .WithQuery(
                "status",
                "Only sagas with one of these statuses, separated by commas. "
                    + "stuck means stuckForward and stuckBackward."
            )
            .WithQuery("definition", "Only sagas of this definition.")
            .WithQuery(SagaRequest.VersionParameter, "Only sagas with this version of their definition.")
            .WithQuery("prefix", "Only sagas whose ids begin with this.")
            .WithQuery("since", "Only sagas that started at this RFC 3339 time or later.")
            .WithQuery(SagaRequest.StepParameter, "Only sagas at this step.")
            .WithQuery("region", "Only the sagas of this region. Such a list needs no other region.")
            .WithQuery("olderThan", "Only sagas that started longer ago than this: 15m, 1h, 7d.")
            .Paged()
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(SagaPageDocument))
            .WithErrors([.. Reads, ErrorCode.RegionNotFound]);

    private static void MapGet(this IEndpointRouteBuilder routes, RequestDelegate find) =>
        routes
            .Map("GET", One, find)
            .Described()
            .OfSaga()
            .WithName("getSaga")
            .WithSummary("Get a saga")
            .WithDescription("The current state, or the final state if you wait for the end.")
            .WithQuery(SagaRequest.WaitParameter, "Wait for the end of the saga, at most this long: 0s to 60s.")
            .WithAnswer(StatusCodes.Status200OK, "The saga.", typeof(SagaDocument))
            .WithErrors([.. Reads, ErrorCode.SagaNotFound]);

    private static void MapHistory(this IEndpointRouteBuilder routes, RequestDelegate history) =>
        routes
            .Map("GET", $"{One}/history", history)
            .Described()
            .OfSaga()
            .WithName("getSagaHistory")
            .WithSummary("Get a saga's history")
            .WithDescription("All events of the saga, in order.")
            .WithQuery(
                SagaRequest.FromParameter,
                "Sequence number of the first event; 0 by default.",
                ParameterType.Integer
            )
            .WithQuery(SagaRequest.LimitParameter, "Most events, 1 to 1000; 1000 by default.", ParameterType.Integer)
            .WithQuery(
                SagaRequest.WaitParameter,
                "If there is no such event yet, wait for it, at most this long: 0s to 60s."
            )
            .WithAnswer(StatusCodes.Status200OK, "The events.", typeof(SagaHistoryDocument))
            .WithErrors([.. Reads, ErrorCode.SagaNotFound]);

    private static void MapEvents(this IEndpointRouteBuilder routes, RequestDelegate events) =>
        routes
            .Map("GET", $"{One}/events", events)
            .Described()
            .OfSaga()
            .WithName("followSaga")
            .WithSummary("Follow a saga")
            .WithDescription("Streams the saga's history until the saga ends.")
            .WithQuery(
                SagaRequest.FromParameter,
                "Sequence number of the first event; 0 by default.",
                ParameterType.Integer
            )
            .WithHeader(WatchRequest.LastEventIdHeader, "The id of the last event that you received; replaces from.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "Server-sent events. event is the name, data is the event as in the history, "
                    + "id is its sequence number. Without events the stream sends a comment every 4 s.",
                new ContentDoc(EventStream.MediaType, typeof(SagaEventDocument))
            )
            .WithAnswer(StatusCodes.Status204NoContent, "The saga has ended, and no event follows the given one.")
            .WithErrors([.. Reads, ErrorCode.SagaNotFound]);

    private static void MapActions(this IEndpointRouteBuilder routes, Operations operations, SagaActionsApi actions)
    {
        routes.MapAction(
            operations,
            actions,
            "cancel",
            SagaCommandKind.Cancel,
            needsReason: false,
            "cancelSaga",
            "Cancel a saga",
            "Undoes the effects of all its steps. Only possible before its pivot. You can retry the request."
        );
        routes.MapAction(
            operations,
            actions,
            "pause",
            SagaCommandKind.Pause,
            needsReason: false,
            "pauseSaga",
            "Pause a saga",
            "The saga starts no other step until you resume it. Running steps continue."
        );
        routes.MapAction(
            operations,
            actions,
            "resume",
            SagaCommandKind.Resume,
            needsReason: false,
            "resumeSaga",
            "Resume a saga",
            "Continues the saga after a pause."
        );
        routes.MapAction(
            operations,
            actions,
            "close",
            SagaCommandKind.Close,
            needsReason: true,
            "closeSaga",
            "Close a saga",
            "Ends the saga in its current state, after you have completed or undone the rest yourself. "
                + "First its services record open steps as undone."
        );
        routes.MapAction(
            operations,
            actions,
            "move",
            SagaCommandKind.Move,
            needsReason: true,
            "moveSaga",
            "Move a saga to a later version",
            "The saga continues with a later version of its definition. "
                + "That version must begin with the steps that the saga has begun, unchanged."
        );
        routes
            .Map("POST", $"{One}/signals/{{name}}", operations.Endpoint("saga_signal", actions.SignalAsync))
            .Described()
            .OfSaga()
            .WithName("signalSaga")
            .Needs(Permission.Writer)
            .WithSummary("Signal a saga")
            .WithDescription(
                "Sends a signal to the saga. Steps can wait for one. Only the first signal of a name counts."
            )
            .WithPath(SagaRequest.NameParameter, "Its name: 1 to 64 of A-Z a-z 0-9 . _ -.")
            .WithJsonBody(typeof(object), required: false)
            .Acted();
    }

    private static void MapStepActions(this IEndpointRouteBuilder routes, Operations operations, SagaActionsApi actions)
    {
        routes.MapStepAction(
            operations,
            actions,
            "retry",
            SagaCommandKind.Retry,
            "retrySagaStep",
            "Retry a step",
            "Tries the step again, with all its attempts."
        );
        routes.MapStepAction(
            operations,
            actions,
            "skip",
            SagaCommandKind.Skip,
            "skipSagaStep",
            "Skip a step",
            "Treats the step as completed, with the given output. A late call of the step then has no effect. "
                + "If the saga compensates later, it undoes the step, since the step may have had its effect before."
        );
        routes.MapStepAction(
            operations,
            actions,
            "mark-undone",
            SagaCommandKind.MarkUndone,
            "markSagaStepUndone",
            "Mark a step undone",
            "Treats the step as undone. A late call of the step then has no effect."
        );
    }

    private static void MapAction(
        this IEndpointRouteBuilder routes,
        Operations operations,
        SagaActionsApi actions,
        string path,
        SagaCommandKind kind,
        bool needsReason,
        string name,
        string summary,
        string description
    ) =>
        routes
            .Map(
                "POST",
                $"{One}/{path}",
                operations.Endpoint($"saga_{path}", actions.Act(kind, ofStep: false, needsReason))
            )
            .Described()
            .OfSaga()
            .WithName(name)
            .Needs(kind == SagaCommandKind.Cancel ? Permission.Writer : Permission.Operator)
            .WithSummary(summary)
            .WithDescription(description)
            .WithJsonBody(BodyOf(kind, needsReason), required: needsReason)
            .Acted(kind == SagaCommandKind.Move ? [ErrorCode.SagaDefinitionNotFound] : []);

    private static Type BodyOf(SagaCommandKind kind, bool needsReason)
    {
        if (kind == SagaCommandKind.Move)
            return typeof(SagaMoveBody);
        return needsReason ? typeof(SagaReasonBody) : typeof(SagaActionBody);
    }

    private static void MapStepAction(
        this IEndpointRouteBuilder routes,
        Operations operations,
        SagaActionsApi actions,
        string path,
        SagaCommandKind kind,
        string name,
        string summary,
        string description
    ) =>
        routes
            .Map(
                "POST",
                $"{Step}/{path}",
                operations.Endpoint($"saga_step_{path}", actions.Act(kind, ofStep: true, needsReason: true))
            )
            .Described()
            .OfSaga()
            .WithName(name)
            .WithSummary(summary)
            .WithDescription(description)
            .WithPath(SagaRequest.StepParameter, "Name of the step.")
            .WithJsonBody(typeof(SagaReasonBody), required: true)
            .Acted();

    private static IEndpointConventionBuilder Map(
        this IEndpointRouteBuilder routes,
        string method,
        string pattern,
        RequestDelegate handler
    ) => routes.MapMethods(pattern, [method], handler).WithMetadata(handler.Method);

    private static IEndpointConventionBuilder Described(this IEndpointConventionBuilder builder) =>
        builder
            .WithTags("Sagas")
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the operation, like 500ms or 2s: 10s by default, at most 60s."
            );

    private static IEndpointConventionBuilder OfSaga(this IEndpointConventionBuilder builder) =>
        builder.WithPath(SagaRequest.IdParameter, "The saga.");

    private static IEndpointConventionBuilder OfDefinition(this IEndpointConventionBuilder builder) =>
        builder
            .WithPath(SagaRequest.NameParameter, "Name of the definition: 1 to 64 of A-Z a-z 0-9 . _ -.")
            .WithPath(SagaRequest.VersionParameter, "Its version, from 1.");

    private static IEndpointConventionBuilder Paged(this IEndpointConventionBuilder builder) =>
        builder
            .WithQuery(SagaRequest.CursorParameter, "The cursor of the previous page.")
            .WithQuery(SagaRequest.LimitParameter, "Most items, 1 to 1000; 100 by default.", ParameterType.Integer);

    private static IEndpointConventionBuilder Acted(this IEndpointConventionBuilder builder, params ErrorCode[] more) =>
        builder
            .WithHeader(SagaRequest.ActorHeader, "Who does this. The saga's history keeps it.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "The command is durable. Its consequences follow.",
                typeof(SagaDocument)
            )
            .WithIdempotency()
            .WithErrors([
                .. Writes,
                ErrorCode.SagaNotFound,
                ErrorCode.SagaPastPivot,
                ErrorCode.SagaStateConflict,
                .. more,
            ]);
}
