using GrainDb.Client;
using GrainDb.Shop;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddGrainDbClient("graindb");
builder.Services.AddSingleton<Store>().AddProblemDetails();

var app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions { StatusCodeSelector = StatusOf });
app.MapPost("/articles/{item}", Articles.DeliverAsync);
app.MapGet("/articles/{item}", Articles.GetAsync);
app.MapPut("/orders/{id}", Orders.PlaceAsync);
app.MapPost("/orders/{id}/confirm", Orders.ConfirmAsync);
app.MapPost("/orders/{id}/cancel", Orders.CancelAsync);
app.MapGet("/orders/{id}", Orders.GetAsync);
app.MapGet("/orders", Orders.ListAsync);

var store = app.Services.GetRequiredService<Store>();
await store.PrepareAsync();
OrderSaga.MapSteps(app, store);
await OrderSaga.DefineAsync(app.Services.GetRequiredService<GrainDbClient>());

await app.RunAsync();

// Only a delivery is unsafe to retry, so a customer gets 503 also if the outcome is unknown.
static int StatusOf(Exception exception) =>
    exception switch
    {
        GrainDbException { Code: "invalid_request" } => StatusCodes.Status400BadRequest,
        GrainDbException { Code: "idempotency_mismatch" or "saga_state_conflict" or "saga_past_pivot" } =>
            StatusCodes.Status409Conflict,
        GrainDbException => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };
