using GrainDb.Client;
using GrainDb.Tracker;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddGrainDbClient("graindb");
builder.Services.AddSingleton<Store>();
builder.Services.AddHealthChecks().AddGrainDb();
builder.Services.AddValidation().AddProblemDetails().AddExceptionHandler<DatabaseErrors>();
builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.Converters.Add(new KeyTextConverter()));

var app = builder.Build();
await app.Services.GetRequiredService<Store>().PrepareAsync();

app.UseExceptionHandler();
app.MapHealthChecks("/health");
app.MapPut("/users/{name}", Users.SignUpAsync);
app.MapPost("/login", Users.LogInAsync);
app.MapPost("/issues", Issues.CreateAsync);
app.MapGet("/issues", Issues.ListAsync);
app.MapGet("/issues/pages/{number}", Issues.PageAsync);
app.MapGet("/issues/{id}", Issues.GetAsync);
app.MapPost("/issues/{id}/close", Issues.CloseAsync);
app.MapPost("/issues/{id}/comments", Comments.AddAsync);
app.MapGet("/issues/{id}/comments", Comments.ListAsync);
app.MapGet("/statistics", Statistics.GetAsync);
app.MapGet("/feed", Feed.Follow);

await app.RunAsync();
