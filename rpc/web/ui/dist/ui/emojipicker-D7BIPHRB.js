import{j as q}from"./chunk-VJZJQ6V3.js";import{Da as r,Ma as j,Sa as z,Ta as m,V as v,W as c,Y as s,ka as x,oc as h,pc as p}from"./chunk-MW2XIVDQ.js";var $=[`\u{1F600}||grinning|face cheerful cheery grin happy laugh nice smile smiling teeth
\u{1F603}||smiley|grinning face with big eyes awesome grin happy mouth open smile smiling teeth yay
\u{1F604}||smile|grinning face with smiling eyes eye grin happy laugh lol mouth open
\u{1F601}||grin|beaming face with smiling eyes eye grinning happy nice smile teeth
\u{1F606}||laughing satisfied|grinning squinting face closed eyes haha hahaha happy laugh lol mouth open rofl smile smiling
\u{1F605}||sweat_smile|grinning face with cold dejected excited mouth nervous open smiling stress stressed
\u{1F923}||rofl rolling_on_the_floor_laughing|crying face funny haha happy hehe hilarious joy laugh lmao lol roflmao tear
\u{1F602}||joy|face with tears of crying feels funny haha happy hehe hilarious laugh lmao lol rofl roflmao tear
\u{1F642}||slightly_smiling_face|happy smile
\u{1F643}||upside_down_face|hehe smile
\u{1FAE0}||melting_face|disappear dissolve embarrassed haha heat hot liquid lol melt sarcasm sarcastic
\u{1FAEB}||cracking_face|breaking crumbling masking resilience reveal tension transformation
\u{1F609}||wink|winking face flirt heartbreaker sexy slide tease winks
\u{1F60A}||blush|smiling face with eyes eye glad satisfied smile
\u{1F607}||innocent|smiling face with halo angel angelic angels blessed fairy fairytale fantasy happy peaceful smile spirit tale
\u{1F970}||smiling_face_with_three_hearts smiling_face_with_3_hearts|adore crush heart ily love romance smile you
\u{1F60D}||heart_eyes|smiling face with 143 bae eye feels hearts ily kisses love romance romantic smile xoxo
\u{1F929}||star_struck star-struck grinning_face_with_star_eyes|excited smile starry eyed wow
\u{1F618}||kissing_heart|face blowing a kiss adorbs bae flirt ily love lover miss muah romantic smooch xoxo you
\u{1F617}||kissing|face 143 date dating flirt ily kiss love smooch smooches xoxo you
\u263A\uFE0F||relaxed|smiling face happy outlined smile
\u{1F61A}||kissing_closed_eyes|face with 143 bae blush date dating eye flirt ily kisses smooches xoxo
\u{1F619}||kissing_smiling_eyes|face with 143 closed date dating eye flirt ily kiss kisses love night smile
\u{1F972}||smiling_face_with_tear|glad grateful happy joy pain proud relieved smile smiley touched
\u{1F60B}||yum|face savoring food delicious eat full hungry savor smile smiling tasty um yummy
\u{1F61B}||stuck_out_tongue|face with awesome cool nice party sweet
\u{1F61C}||stuck_out_tongue_winking_eye|face with crazy epic funny joke loopy nutty party wacky weirdo wink yolo
\u{1F92A}||zany_face grinning_face_with_one_large_and_one_small_eye|crazy eyes goofy
\u{1F61D}||stuck_out_tongue_closed_eyes|squinting face with eye gross horrible omg taste whatever yolo
\u{1F911}||money_mouth_face|paid
\u{1F917}||hugs hugging_face|smiling with open hands hug
\u{1F92D}||hand_over_mouth face_with_hand_over_mouth smiling_face_with_smiling_eyes_and_hand_covering_mouth|giggle giggling oops realization secret shock sudden surprise whoops
\u{1FAE2}||face_with_open_eyes_and_hand_over_mouth|amazement awe disbelief embarrass gasp omg quiet scared shock surprise
\u{1FAE3}||face_with_peeking_eye|captivated embarrass hide hiding peek peep scared shy stare
\u{1F92B}||shushing_face face_with_finger_covering_closed_lips|quiet shh shush
\u{1F914}||thinking thinking_face|chin consider hmm ponder pondering wondering
\u{1FAE1}||saluting_face|ok good luck maam respect salute sir troops yes
\u{1F910}||zipper_mouth_face|keep quiet secret shut zip
\u{1F928}||raised_eyebrow face_with_raised_eyebrow face_with_one_eyebrow_raised|disapproval disbelief distrust emoji hmm mild skeptic skeptical skepticism surprise what
\u{1F610}||neutral_face|awkward blank deadpan expressionless fine jealous meh oh shade straight unamused unhappy unimpressed whatever
\u{1F611}||expressionless|face awkward dead fine inexpressive jealous meh not oh omg straight uh unhappy unimpressed whatever
\u{1F636}||no_mouth|face without awkward blank expressionless mouthless mute quiet secret silence silent speechless
\u{1FAE5}||dotted_line_face|depressed disappear hidden hide introvert invisible meh whatever wtv
\u{1F636}\u200D\u{1F32B}\uFE0F||face_in_clouds|absentminded fog head
\u{1F60F}||smirk|smirking face boss dapper flirt homie kidding leer shade slick sly smug snicker suave suspicious swag
\u{1F612}||unamused|face bored fine jealous jel jelly pissed smh ugh uhh unhappy weird whatever
\u{1F644}||roll_eyes face_with_rolling_eyes|eyeroll shade ugh whatever
\u{1F62C}||grimacing|face awk awkward dentist grimace grinning smile smiling
\u{1F62E}\u200D\u{1F4A8}||face_exhaling|blow blowing exhale exhausted gasp groan relief sigh smiley smoke whisper whistle
\u{1F925}||lying_face|liar lie pinocchio
\u{1FAE8}||shaking_face|crazy daze earthquake omg panic shock surprise vibrate whoa wow
\u{1F642}\u200D\u2194\uFE0F||head_shaking_horizontally|no shake
\u{1F642}\u200D\u2195\uFE0F||head_shaking_vertically|nod yes
\u{1F60C}||relieved|face calm peace relief zen
\u{1F614}||pensive|face awful bored dejected died disappointed losing lost sad sucks
\u{1F62A}||sleepy|face crying good night sad sleep sleeping tired
\u{1F924}||drooling_face|
\u{1F634}||sleeping|face bed bedtime good goodnight nap night sleep tired whatever yawn zzz
\u{1FAE9}||face_with_bags_under_eyes|bored exhausted fatigued late sleepy tired weary
\u{1F637}||mask|face with medical cold dentist dermatologist doctor dr germs medicine sick
\u{1F912}||face_with_thermometer|ill sick
\u{1F915}||face_with_head_bandage|hurt injury ouch
\u{1F922}||nauseated_face|gross nasty sick vomit
\u{1F92E}||vomiting_face face_vomiting face_with_open_mouth_vomiting|barf ew gross puke sick spew throw up vomit
\u{1F927}||sneezing_face|fever flu gesundheit sick sneeze
\u{1F975}||hot_face|dying feverish heat panting red faced stroke sweating tongue
\u{1F976}||cold_face|blue faced freezing frostbite icicles subzero teeth
\u{1F974}||woozy_face|dizzy drunk eyes intoxicated mouth tipsy uneven wavy
\u{1F635}||dizzy_face|with crossed out eyes dead feels knocked sick tired
\u{1F635}\u200D\u{1F4AB}||face_with_spiral_eyes|confused dizzy hypnotized omg smiley trouble whoa woah woozy
\u{1F92F}||exploding_head shocked_face_with_exploding_head|blown explode mind mindblown no way
\u{1F920}||cowboy_hat_face face_with_cowboy_hat|cowgirl
\u{1F973}||partying_face|bday birthday celebrate celebration excited happy hat hooray horn party
\u{1F978}||disguised_face|disguise eyebrow glasses incognito moustache mustache nose person spy tache tash
\u{1F60E}||sunglasses|smiling face with awesome beach bright bro chilling cool rad relaxed shades slay smile style swag win
\u{1F913}||nerd_face|brainy clever expert geek gifted glasses intelligent smart
\u{1F9D0}||monocle_face face_with_monocle|classy fancy rich stuffy wealthy
\u{1F615}||confused|face befuddled confusing dunno frown hm meh not sad sorry sure
\u{1FAE4}||face_with_diagonal_mouth|confused confusion disappointed doubt doubtful frustrated frustration meh skeptical unsure whatever wtv
\u{1F61F}||worried|face anxious butterflies nerves nervous sad stress stressed surprised worry
\u{1F641}||slightly_frowning_face|frown sad
\u2639\uFE0F||frowning_face white_frowning_face|frown sad
\u{1F62E}||open_mouth|face with believe forgot omg shocked surprised sympathy unbelievable unreal whoa wow you
\u{1F62F}||hushed|face epic omg stunned surprised whoa woah
\u{1F632}||astonished|face cost no omg shocked totally way
\u{1F633}||flushed|face amazed awkward crazy dazed dead disbelief embarrassed geez heat hot impressed jeez what wow
\u{1FAEA}||distorted_face|anxiety bloated panic shocked surprised vulnerable
\u{1F97A}||pleading_face|begging big eyes mercy not please pretty puppy sad why
\u{1F979}||face_holding_back_tears|admiration aww cry embarrassed feelings grateful gratitude joy please proud resist sad
\u{1F626}||frowning|face with open mouth caught frown guard scared scary surprise what wow
\u{1F627}||anguished|face forgot scared scary stressed surprise unhappy what wow
\u{1F628}||fearful|face afraid anxious blame fear scared worried
\u{1F630}||cold_sweat|anxious face with blue eek mouth nervous open rushed scared yikes
\u{1F625}||disappointed_relieved|sad but face anxious call close complicated not sweat time whew
\u{1F622}||cry|crying face awful feels miss sad tear triste unhappy
\u{1F62D}||sob|loudly crying face bawling cry sad tear tears unhappy
\u{1F631}||scream|face screaming in fear epic fearful munch scared screamer shocked surprised woah
\u{1F616}||confounded|face annoyed confused cringe distraught feels frustrated mad sad
\u{1F623}||persevere|persevering face concentrate concentration focus headache
\u{1F61E}||disappointed|face awful blame dejected fail losing sad unhappy
\u{1F613}||sweat|downcast face with close cold feels headache nervous sad scared yikes
\u{1F629}||weary|face crying fail feels hungry mad nooo sad sleepy tired unhappy
\u{1F62B}||tired_face|cost feels nap sad sneeze
\u{1F971}||yawning_face|bedtime bored goodnight nap night sleep sleepy tired whatever yawn zzz
\u{1F624}||triumph|face with steam from nose anger angry feels fume fuming furious fury mad unhappy won
\u{1F621}||pout rage|enraged face anger angry feels mad maddening pouting red shade unhappy upset
\u{1F620}||angry|face anger blame feels frustrated mad maddening rage shade unhappy upset
\u{1F92C}||cursing_face face_with_symbols_on_mouth serious_face_with_symbols_covering_mouth|censor cussing mad pissed swearing
\u{1F608}||smiling_imp|face with horns demon devil evil fairy fairytale fantasy purple shade smile tale
\u{1F47F}||imp|angry face with horns demon devil evil fairy fairytale fantasy mischievous purple shade tale
\u{1F480}||skull|body dead death face fairy fairytale im lmao monster tale yolo
\u2620\uFE0F||skull_and_crossbones|bone dead death face monster
\u{1F4A9}||hankey poop shit|pile of poo bs comic doo dung face fml monster smelly smh stink stinks stinky turd
\u{1F921}||clown_face|
\u{1F479}||japanese_ogre|creature devil face fairy fairytale fantasy mask monster scary tale
\u{1F47A}||japanese_goblin|angry creature face fairy fairytale fantasy mask mean monster tale
\u{1F47B}||ghost|boo creature excited face fairy fairytale fantasy halloween haunting monster scary silly tale
\u{1F47D}||alien|creature extraterrestrial face fairy fairytale fantasy monster space tale ufo
\u{1F47E}||space_invader|alien monster creature extraterrestrial face fairy fairytale fantasy game gamer games pixelated tale ufo
\u{1F916}||robot robot_face|monster
\u{1F63A}||smiley_cat|grinning animal face mouth open smile smiling
\u{1F638}||smile_cat|grinning with smiling eyes animal eye face grin
\u{1F639}||joy_cat|with tears of animal face laugh laughing lol tear
\u{1F63B}||heart_eyes_cat|smiling with animal eye face love smile
\u{1F63C}||smirk_cat|with wry smile animal face ironic
\u{1F63D}||kissing_cat|animal closed eye eyes face kiss
\u{1F640}||scream_cat|weary animal face oh surprised
\u{1F63F}||crying_cat_face|animal cry sad tear
\u{1F63E}||pouting_cat|animal face
\u{1F648}||see_no_evil|monkey embarrassed face forbidden forgot gesture hide omg prohibited scared secret smh watch
\u{1F649}||hear_no_evil|monkey animal ears face forbidden gesture listen not prohibited secret shh tmi
\u{1F64A}||speak_no_evil|monkey animal face forbidden gesture not oops prohibited quiet secret stealth
\u{1F48C}||love_letter|heart mail romance valentine
\u{1F498}||cupid|heart with arrow 143 adorbs date emotion ily love romance valentine
\u{1F49D}||gift_heart|with ribbon 143 anniversary emotion ily kisses valentine xoxo
\u{1F496}||sparkling_heart|143 emotion excited good ily kisses morning night sparkle xoxo
\u{1F497}||heartpulse|growing heart 143 emotion excited ily kisses muah nervous pulse xoxo
\u{1F493}||heartbeat|beating heart 143 cardio emotion ily love pulsating pulse
\u{1F49E}||revolving_hearts|143 adorbs anniversary emotion heart
\u{1F495}||two_hearts|143 anniversary date dating emotion heart ily kisses love loving xoxo
\u{1F49F}||heart_decoration|143 emotion hearth purple white
\u2763\uFE0F||heavy_heart_exclamation heavy_heart_exclamation_mark_ornament|bang punctuation
\u{1F494}||broken_heart|break crushed emotion heartbroken lonely sad
\u2764\uFE0F\u200D\u{1F525}||heart_on_fire|burn love lust sacred
\u2764\uFE0F\u200D\u{1FA79}||mending_heart|healthier improving recovering recuperating well
\u2764\uFE0F||heart|red emotion love
\u{1FA77}||pink_heart|143 adorable cute emotion ily like love special sweet
\u{1F9E1}||orange_heart|143
\u{1F49B}||yellow_heart|143 cardiac emotion ily love
\u{1F49A}||green_heart|143 emotion ily love romantic
\u{1F499}||blue_heart|143 emotion ily love romance
\u{1FA75}||light_blue_heart|143 cute cyan emotion ily like love sky special teal
\u{1F49C}||purple_heart|143 bestest emotion ily love
\u{1F90E}||brown_heart|143
\u{1F5A4}||black_heart|evil wicked
\u{1FA76}||grey_heart|143 emotion gray ily love silver slate special
\u{1F90D}||white_heart|143
\u{1F48B}||kiss|mark dating emotion heart kissing lips romance sexy
\u{1F4AF}||100|hundred points true a agree clearly definitely faithful fleek full keep perfect point score truth yup
\u{1F4A2}||anger|symbol angry comic mad upset
\u{1FAEF}||fight_cloud|argument brawl debate disagreement ruckus wrestle
\u{1F4A5}||boom collision|bomb collide comic explode
\u{1F4AB}||dizzy|comic shining shooting star stars
\u{1F4A6}||sweat_drops|droplets comic drip droplet splashing squirt water wet work workout
\u{1F4A8}||dash|dashing away cloud comic fart fast go gone gotta running smoke
\u{1F573}\uFE0F||hole|
\u{1F4AC}||speech_balloon|bubble comic dialog message sms talk text typing
\u{1F441}\uFE0F\u200D\u{1F5E8}\uFE0F||eye_speech_bubble eye-in-speech-bubble|balloon witness
\u{1F5E8}\uFE0F||left_speech_bubble|balloon dialog
\u{1F5EF}\uFE0F||right_anger_bubble|angry balloon mad
\u{1F4AD}||thought_balloon|bubble cartoon cloud comic daydream decisions dream idea invent invention realize think thoughts wonder
\u{1F4A4}||zzz|comic good goodnight night sleep sleeping sleepy tired`,`\u{1F44B}|\u{1F44B}\u{1F3FB}|wave|waving hand bye cya g2g greetings gtg hello hey hi later outtie ttfn ttyl yo you
\u{1F91A}|\u{1F91A}\u{1F3FB}|raised_back_of_hand|backhand
\u{1F590}\uFE0F|\u{1F590}\u{1F3FB}|raised_hand_with_fingers_splayed|finger stop
\u270B|\u270B\u{1F3FB}|hand raised_hand|5 five high stop
\u{1F596}|\u{1F596}\u{1F3FB}|vulcan_salute spock-hand|finger hands
\u{1FAF1}|\u{1FAF1}\u{1F3FB}|rightwards_hand|handshake hold reach right rightward shake
\u{1FAF2}|\u{1FAF2}\u{1F3FB}|leftwards_hand|handshake hold left leftward reach shake
\u{1FAF3}|\u{1FAF3}\u{1F3FB}|palm_down_hand|dismiss drop dropped pick shoo up
\u{1FAF4}|\u{1FAF4}\u{1F3FB}|palm_up_hand|beckon catch come hold know lift me offer tell
\u{1FAF7}|\u{1FAF7}\u{1F3FB}|leftwards_pushing_hand|block five halt high hold leftward pause push refuse slap stop wait
\u{1FAF8}|\u{1FAF8}\u{1F3FB}|rightwards_pushing_hand|block five halt high hold pause push refuse rightward slap stop wait
\u{1F44C}|\u{1F44C}\u{1F3FB}|ok_hand|awesome bet dope fleek fosho got gotcha legit okay pinch rad sure sweet three
\u{1F90C}|\u{1F90C}\u{1F3FB}|pinched_fingers|gesture hand hold huh interrogation patience relax sarcastic ugh what zip
\u{1F90F}|\u{1F90F}\u{1F3FB}|pinching_hand|amount bit fingers little small sort
\u270C\uFE0F|\u270C\u{1F3FB}|v|victory hand peace
\u{1F91E}|\u{1F91E}\u{1F3FB}|crossed_fingers hand_with_index_and_middle_fingers_crossed|cross finger luck
\u{1FAF0}|\u{1FAF0}\u{1F3FB}|hand_with_index_finger_and_thumb_crossed|3 expensive heart love money snap
\u{1F91F}|\u{1F91F}\u{1F3FB}|love_you_gesture i_love_you_hand_sign|ily fingers three
\u{1F918}|\u{1F918}\u{1F3FB}|metal the_horns sign_of_the_horns|finger hand rock on
\u{1F919}|\u{1F919}\u{1F3FB}|call_me_hand|shaka hang loose
\u{1F448}|\u{1F448}\u{1F3FB}|point_left|backhand index pointing finger hand
\u{1F449}|\u{1F449}\u{1F3FB}|point_right|backhand index pointing finger hand
\u{1F446}|\u{1F446}\u{1F3FB}|point_up_2|backhand index pointing finger hand
\u{1F595}|\u{1F595}\u{1F3FB}|fu middle_finger reversed_hand_with_middle_finger_extended|
\u{1F447}|\u{1F447}\u{1F3FB}|point_down|backhand index pointing finger hand
\u261D\uFE0F|\u261D\u{1F3FB}|point_up|index pointing finger hand this
\u{1FAF5}|\u{1FAF5}\u{1F3FB}|index_pointing_at_the_viewer|finger hand poke you
\u{1F44D}|\u{1F44D}\u{1F3FB}|+1 thumbsup|thumbs up good hand like thumb yes
\u{1F44E}|\u{1F44E}\u{1F3FB}|-1 thumbsdown|thumbs down bad dislike good hand no nope thumb
\u{1FAF9}|\u{1FAF9}\u{1F3FB}|leftwards_thumb_sign|grip left neutral point that this
\u{1FAFA}|\u{1FAFA}\u{1F3FB}|rightwards_thumb_sign|grip neutral point right that this
\u270A|\u270A\u{1F3FB}|fist fist_raised|clenched hand punch solidarity
\u{1F44A}|\u{1F44A}\u{1F3FB}|facepunch fist_oncoming punch|absolutely agree boom bro bruh bump clenched correct hand knuckle pound rock ttyl
\u{1F91B}|\u{1F91B}\u{1F3FB}|fist_left left-facing_fist|leftwards
\u{1F91C}|\u{1F91C}\u{1F3FB}|fist_right right-facing_fist|rightwards
\u{1F44F}|\u{1F44F}\u{1F3FB}|clap|clapping hands applause approval awesome congrats congratulations excited good great hand homie job nice prayed well yay
\u{1F64C}|\u{1F64C}\u{1F3FB}|raised_hands|raising celebration gesture hand hooray praise
\u{1FAF6}|\u{1FAF6}\u{1F3FB}|heart_hands|3 love you
\u{1F450}|\u{1F450}\u{1F3FB}|open_hands|hand hug jazz swerve
\u{1F932}|\u{1F932}\u{1F3FB}|palms_up_together|cupped dua hands pray prayer wish
\u{1F91D}|\u{1F91D}\u{1F3FB}|handshake|agreement deal hand meeting shake
\u{1F64F}|\u{1F64F}\u{1F3FB}|pray|folded hands appreciate ask beg blessed bow cmon five gesture hand high please thanks thx
\u270D\uFE0F|\u270D\u{1F3FB}|writing_hand|write
\u{1F485}|\u{1F485}\u{1F3FB}|nail_care|polish bored cosmetics done makeup manicure whatever
\u{1F933}|\u{1F933}\u{1F3FB}|selfie|camera phone
\u{1F4AA}|\u{1F4AA}\u{1F3FB}|muscle|flexed biceps arm beast bench bodybuilder bro curls flex gains gym jacked press ripped strong weightlift
\u{1F9BE}||mechanical_arm|accessibility prosthetic
\u{1F9BF}||mechanical_leg|accessibility prosthetic
\u{1F9B5}|\u{1F9B5}\u{1F3FB}|leg|bent foot kick knee limb
\u{1F9B6}|\u{1F9B6}\u{1F3FB}|foot|ankle feet kick stomp
\u{1F442}|\u{1F442}\u{1F3FB}|ear|body ears hear hearing listen listening sound
\u{1F9BB}|\u{1F9BB}\u{1F3FB}|ear_with_hearing_aid|accessibility hard
\u{1F443}|\u{1F443}\u{1F3FB}|nose|body noses nosey odor smell smells
\u{1F9E0}||brain|intelligent smart
\u{1FAC0}||anatomical_heart|beat cardiology heartbeat organ pulse real red
\u{1FAC1}||lungs|breath breathe exhalation inhalation lung organ respiration
\u{1F9B7}||tooth|dentist pearly teeth white
\u{1F9B4}||bone|bones dog skeleton wishbone
\u{1F440}||eyes|body eye face googly look looking omg peep see seeing
\u{1F441}\uFE0F||eye|1 body one
\u{1F445}||tongue|body lick slurp
\u{1F444}||lips|mouth beauty body kiss kissing lipstick
\u{1FAE6}||biting_lip|anxious bite fear flirt flirting kiss lipstick nervous sexy uncomfortable worried worry
\u{1F476}|\u{1F476}\u{1F3FB}|baby|babies children goo infant newborn pregnant young
\u{1F9D2}|\u{1F9D2}\u{1F3FB}|child|bright eyed grandchild kid young younger
\u{1F466}|\u{1F466}\u{1F3FB}|boy|bright eyed child grandson kid son young younger
\u{1F467}|\u{1F467}\u{1F3FB}|girl|virgo bright eyed child daughter granddaughter kid young younger zodiac
\u{1F9D1}|\u{1F9D1}\u{1F3FB}|adult|person
\u{1F471}|\u{1F471}\u{1F3FB}|blond_haired_person person_with_blond_hair|human
\u{1F468}|\u{1F468}\u{1F3FB}|man|adult bro
\u{1F9D4}|\u{1F9D4}\u{1F3FB}|bearded_person|beard whiskers
\u{1F9D4}\u200D\u2642\uFE0F|\u{1F9D4}\u{1F3FB}\u200D\u2642\uFE0F|man_beard man_with_beard|bearded whiskers
\u{1F9D4}\u200D\u2640\uFE0F|\u{1F9D4}\u{1F3FB}\u200D\u2640\uFE0F|woman_beard woman_with_beard|bearded whiskers
\u{1F468}\u200D\u{1F9B0}|\u{1F468}\u{1F3FB}\u200D\u{1F9B0}|red_haired_man|hair adult bro
\u{1F468}\u200D\u{1F9B1}|\u{1F468}\u{1F3FB}\u200D\u{1F9B1}|curly_haired_man|hair adult bro
\u{1F468}\u200D\u{1F9B3}|\u{1F468}\u{1F3FB}\u200D\u{1F9B3}|white_haired_man|hair adult bro
\u{1F468}\u200D\u{1F9B2}|\u{1F468}\u{1F3FB}\u200D\u{1F9B2}|bald_man|adult bro
\u{1F469}|\u{1F469}\u{1F3FB}|woman|adult lady
\u{1F469}\u200D\u{1F9B0}|\u{1F469}\u{1F3FB}\u200D\u{1F9B0}|red_haired_woman|hair adult lady
\u{1F9D1}\u200D\u{1F9B0}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9B0}|person_red_hair red_haired_person|adult
\u{1F469}\u200D\u{1F9B1}|\u{1F469}\u{1F3FB}\u200D\u{1F9B1}|curly_haired_woman|hair adult lady
\u{1F9D1}\u200D\u{1F9B1}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9B1}|person_curly_hair curly_haired_person|adult
\u{1F469}\u200D\u{1F9B3}|\u{1F469}\u{1F3FB}\u200D\u{1F9B3}|white_haired_woman|hair adult lady
\u{1F9D1}\u200D\u{1F9B3}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9B3}|person_white_hair white_haired_person|adult
\u{1F469}\u200D\u{1F9B2}|\u{1F469}\u{1F3FB}\u200D\u{1F9B2}|bald_woman|adult lady
\u{1F9D1}\u200D\u{1F9B2}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9B2}|person_bald bald_person|adult
\u{1F471}\u200D\u2640\uFE0F|\u{1F471}\u{1F3FB}\u200D\u2640\uFE0F|blond_haired_woman blonde_woman blond-haired-woman|hair
\u{1F471}\u200D\u2642\uFE0F|\u{1F471}\u{1F3FB}\u200D\u2642\uFE0F|blond_haired_man blond-haired-man|hair
\u{1F9D3}|\u{1F9D3}\u{1F3FB}|older_adult|person elderly grandparent old wise
\u{1F474}|\u{1F474}\u{1F3FB}|older_man|old adult bald elderly gramps grandfather grandpa wise
\u{1F475}|\u{1F475}\u{1F3FB}|older_woman|old adult elderly grandma grandmother granny lady wise
\u{1F64D}|\u{1F64D}\u{1F3FB}|frowning_person person_frowning|annoyed disappointed disgruntled disturbed frown frustrated gesture irritated upset
\u{1F64D}\u200D\u2642\uFE0F|\u{1F64D}\u{1F3FB}\u200D\u2642\uFE0F|frowning_man man-frowning|annoyed disappointed disgruntled disturbed frown frustrated gesture irritated upset
\u{1F64D}\u200D\u2640\uFE0F|\u{1F64D}\u{1F3FB}\u200D\u2640\uFE0F|frowning_woman woman-frowning|annoyed disappointed disgruntled disturbed frown frustrated gesture irritated upset
\u{1F64E}|\u{1F64E}\u{1F3FB}|pouting_face person_with_pouting_face|disappointed downtrodden frown grimace scowl sulk upset whine
\u{1F64E}\u200D\u2642\uFE0F|\u{1F64E}\u{1F3FB}\u200D\u2642\uFE0F|pouting_man man-pouting|disappointed downtrodden frown grimace scowl sulk upset whine
\u{1F64E}\u200D\u2640\uFE0F|\u{1F64E}\u{1F3FB}\u200D\u2640\uFE0F|pouting_woman woman-pouting|disappointed downtrodden frown grimace scowl sulk upset whine
\u{1F645}|\u{1F645}\u{1F3FB}|no_good|person gesturing forbidden gesture hand not prohibit
\u{1F645}\u200D\u2642\uFE0F|\u{1F645}\u{1F3FB}\u200D\u2642\uFE0F|ng_man no_good_man man-gesturing-no|forbidden gesture hand not prohibit
\u{1F645}\u200D\u2640\uFE0F|\u{1F645}\u{1F3FB}\u200D\u2640\uFE0F|ng_woman no_good_woman woman-gesturing-no|forbidden gesture hand not prohibit
\u{1F646}|\u{1F646}\u{1F3FB}|ok_person|gesturing exercise gesture hand omg
\u{1F646}\u200D\u2642\uFE0F|\u{1F646}\u{1F3FB}\u200D\u2642\uFE0F|ok_man man-gesturing-ok|exercise gesture hand omg
\u{1F646}\u200D\u2640\uFE0F|\u{1F646}\u{1F3FB}\u200D\u2640\uFE0F|ok_woman woman-gesturing-ok|exercise gesture hand omg
\u{1F481}|\u{1F481}\u{1F3FB}|information_desk_person tipping_hand_person|fetch flick flip gossip sarcasm sarcastic sassy seriously whatever
\u{1F481}\u200D\u2642\uFE0F|\u{1F481}\u{1F3FB}\u200D\u2642\uFE0F|sassy_man tipping_hand_man man-tipping-hand|fetch flick flip gossip sarcasm sarcastic seriously whatever
\u{1F481}\u200D\u2640\uFE0F|\u{1F481}\u{1F3FB}\u200D\u2640\uFE0F|sassy_woman tipping_hand_woman woman-tipping-hand|fetch flick flip gossip sarcasm sarcastic seriously whatever
\u{1F64B}|\u{1F64B}\u{1F3FB}|raising_hand|person gesture here know me pick question raise
\u{1F64B}\u200D\u2642\uFE0F|\u{1F64B}\u{1F3FB}\u200D\u2642\uFE0F|raising_hand_man man-raising-hand|gesture here know me pick question raise
\u{1F64B}\u200D\u2640\uFE0F|\u{1F64B}\u{1F3FB}\u200D\u2640\uFE0F|raising_hand_woman woman-raising-hand|gesture here know me pick question raise
\u{1F9CF}|\u{1F9CF}\u{1F3FB}|deaf_person|accessibility ear gesture hear
\u{1F9CF}\u200D\u2642\uFE0F|\u{1F9CF}\u{1F3FB}\u200D\u2642\uFE0F|deaf_man|accessibility ear gesture hear
\u{1F9CF}\u200D\u2640\uFE0F|\u{1F9CF}\u{1F3FB}\u200D\u2640\uFE0F|deaf_woman|accessibility ear gesture hear
\u{1F647}|\u{1F647}\u{1F3FB}|bow|person bowing apology ask beg favor forgive gesture meditate meditation pity regret sorry
\u{1F647}\u200D\u2642\uFE0F|\u{1F647}\u{1F3FB}\u200D\u2642\uFE0F|bowing_man man-bowing|apology ask beg bow favor forgive gesture meditate meditation pity regret sorry
\u{1F647}\u200D\u2640\uFE0F|\u{1F647}\u{1F3FB}\u200D\u2640\uFE0F|bowing_woman woman-bowing|apology ask beg bow favor forgive gesture meditate meditation pity regret sorry
\u{1F926}|\u{1F926}\u{1F3FB}|facepalm face_palm|person facepalming again bewilder disbelief exasperation no not oh omg shock smh
\u{1F926}\u200D\u2642\uFE0F|\u{1F926}\u{1F3FB}\u200D\u2642\uFE0F|man_facepalming man-facepalming|again bewilder disbelief exasperation facepalm no not oh omg shock smh
\u{1F926}\u200D\u2640\uFE0F|\u{1F926}\u{1F3FB}\u200D\u2640\uFE0F|woman_facepalming woman-facepalming|again bewilder disbelief exasperation facepalm no not oh omg shock smh
\u{1F937}|\u{1F937}\u{1F3FB}|shrug|person shrugging doubt dunno guess idk ignorance indifference knows maybe whatever who
\u{1F937}\u200D\u2642\uFE0F|\u{1F937}\u{1F3FB}\u200D\u2642\uFE0F|man_shrugging man-shrugging|doubt dunno guess idk ignorance indifference knows maybe shrug whatever who
\u{1F937}\u200D\u2640\uFE0F|\u{1F937}\u{1F3FB}\u200D\u2640\uFE0F|woman_shrugging woman-shrugging|doubt dunno guess idk ignorance indifference knows maybe shrug whatever who
\u{1F9D1}\u200D\u2695\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u2695\uFE0F|health_worker|doctor healthcare nurse therapist
\u{1F468}\u200D\u2695\uFE0F|\u{1F468}\u{1F3FB}\u200D\u2695\uFE0F|man_health_worker male-doctor|healthcare nurse therapist
\u{1F469}\u200D\u2695\uFE0F|\u{1F469}\u{1F3FB}\u200D\u2695\uFE0F|woman_health_worker female-doctor|healthcare nurse therapist
\u{1F9D1}\u200D\u{1F393}|\u{1F9D1}\u{1F3FB}\u200D\u{1F393}|student|graduate
\u{1F468}\u200D\u{1F393}|\u{1F468}\u{1F3FB}\u200D\u{1F393}|man_student male-student|graduate
\u{1F469}\u200D\u{1F393}|\u{1F469}\u{1F3FB}\u200D\u{1F393}|woman_student female-student|graduate
\u{1F9D1}\u200D\u{1F3EB}|\u{1F9D1}\u{1F3FB}\u200D\u{1F3EB}|teacher|instructor lecturer professor
\u{1F468}\u200D\u{1F3EB}|\u{1F468}\u{1F3FB}\u200D\u{1F3EB}|man_teacher male-teacher|instructor lecturer professor
\u{1F469}\u200D\u{1F3EB}|\u{1F469}\u{1F3FB}\u200D\u{1F3EB}|woman_teacher female-teacher|instructor lecturer professor
\u{1F9D1}\u200D\u2696\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u2696\uFE0F|judge|justice law scales
\u{1F468}\u200D\u2696\uFE0F|\u{1F468}\u{1F3FB}\u200D\u2696\uFE0F|man_judge male-judge|justice law scales
\u{1F469}\u200D\u2696\uFE0F|\u{1F469}\u{1F3FB}\u200D\u2696\uFE0F|woman_judge female-judge|justice law scales
\u{1F9D1}\u200D\u{1F33E}|\u{1F9D1}\u{1F3FB}\u200D\u{1F33E}|farmer|gardener rancher
\u{1F468}\u200D\u{1F33E}|\u{1F468}\u{1F3FB}\u200D\u{1F33E}|man_farmer male-farmer|gardener rancher
\u{1F469}\u200D\u{1F33E}|\u{1F469}\u{1F3FB}\u200D\u{1F33E}|woman_farmer female-farmer|gardener rancher
\u{1F9D1}\u200D\u{1F373}|\u{1F9D1}\u{1F3FB}\u200D\u{1F373}|cook|chef
\u{1F468}\u200D\u{1F373}|\u{1F468}\u{1F3FB}\u200D\u{1F373}|man_cook male-cook|chef
\u{1F469}\u200D\u{1F373}|\u{1F469}\u{1F3FB}\u200D\u{1F373}|woman_cook female-cook|chef
\u{1F9D1}\u200D\u{1F527}|\u{1F9D1}\u{1F3FB}\u200D\u{1F527}|mechanic|electrician plumber tradesperson
\u{1F468}\u200D\u{1F527}|\u{1F468}\u{1F3FB}\u200D\u{1F527}|man_mechanic male-mechanic|electrician plumber tradesperson
\u{1F469}\u200D\u{1F527}|\u{1F469}\u{1F3FB}\u200D\u{1F527}|woman_mechanic female-mechanic|electrician plumber tradesperson
\u{1F9D1}\u200D\u{1F3ED}|\u{1F9D1}\u{1F3FB}\u200D\u{1F3ED}|factory_worker|assembly industrial
\u{1F468}\u200D\u{1F3ED}|\u{1F468}\u{1F3FB}\u200D\u{1F3ED}|man_factory_worker male-factory-worker|assembly industrial
\u{1F469}\u200D\u{1F3ED}|\u{1F469}\u{1F3FB}\u200D\u{1F3ED}|woman_factory_worker female-factory-worker|assembly industrial
\u{1F9D1}\u200D\u{1F4BC}|\u{1F9D1}\u{1F3FB}\u200D\u{1F4BC}|office_worker|architect business manager white collar
\u{1F468}\u200D\u{1F4BC}|\u{1F468}\u{1F3FB}\u200D\u{1F4BC}|man_office_worker male-office-worker|architect business manager white collar
\u{1F469}\u200D\u{1F4BC}|\u{1F469}\u{1F3FB}\u200D\u{1F4BC}|woman_office_worker female-office-worker|architect business manager white collar
\u{1F9D1}\u200D\u{1F52C}|\u{1F9D1}\u{1F3FB}\u200D\u{1F52C}|scientist|biologist chemist engineer mathematician physicist
\u{1F468}\u200D\u{1F52C}|\u{1F468}\u{1F3FB}\u200D\u{1F52C}|man_scientist male-scientist|biologist chemist engineer mathematician physicist
\u{1F469}\u200D\u{1F52C}|\u{1F469}\u{1F3FB}\u200D\u{1F52C}|woman_scientist female-scientist|biologist chemist engineer mathematician physicist
\u{1F9D1}\u200D\u{1F4BB}|\u{1F9D1}\u{1F3FB}\u200D\u{1F4BB}|technologist|coder computer developer inventor software
\u{1F468}\u200D\u{1F4BB}|\u{1F468}\u{1F3FB}\u200D\u{1F4BB}|man_technologist male-technologist|coder computer developer inventor software
\u{1F469}\u200D\u{1F4BB}|\u{1F469}\u{1F3FB}\u200D\u{1F4BB}|woman_technologist female-technologist|coder computer developer inventor software
\u{1F9D1}\u200D\u{1F3A4}|\u{1F9D1}\u{1F3FB}\u200D\u{1F3A4}|singer|actor entertainer rock rockstar star
\u{1F468}\u200D\u{1F3A4}|\u{1F468}\u{1F3FB}\u200D\u{1F3A4}|man_singer male-singer|actor entertainer rock rockstar star
\u{1F469}\u200D\u{1F3A4}|\u{1F469}\u{1F3FB}\u200D\u{1F3A4}|woman_singer female-singer|actor entertainer rock rockstar star
\u{1F9D1}\u200D\u{1F3A8}|\u{1F9D1}\u{1F3FB}\u200D\u{1F3A8}|artist|palette
\u{1F468}\u200D\u{1F3A8}|\u{1F468}\u{1F3FB}\u200D\u{1F3A8}|man_artist male-artist|palette
\u{1F469}\u200D\u{1F3A8}|\u{1F469}\u{1F3FB}\u200D\u{1F3A8}|woman_artist female-artist|palette
\u{1F9D1}\u200D\u2708\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u2708\uFE0F|pilot|plane
\u{1F468}\u200D\u2708\uFE0F|\u{1F468}\u{1F3FB}\u200D\u2708\uFE0F|man_pilot male-pilot|plane
\u{1F469}\u200D\u2708\uFE0F|\u{1F469}\u{1F3FB}\u200D\u2708\uFE0F|woman_pilot female-pilot|plane
\u{1F9D1}\u200D\u{1F680}|\u{1F9D1}\u{1F3FB}\u200D\u{1F680}|astronaut|rocket space
\u{1F468}\u200D\u{1F680}|\u{1F468}\u{1F3FB}\u200D\u{1F680}|man_astronaut male-astronaut|rocket space
\u{1F469}\u200D\u{1F680}|\u{1F469}\u{1F3FB}\u200D\u{1F680}|woman_astronaut female-astronaut|rocket space
\u{1F9D1}\u200D\u{1F692}|\u{1F9D1}\u{1F3FB}\u200D\u{1F692}|firefighter|fire firetruck
\u{1F468}\u200D\u{1F692}|\u{1F468}\u{1F3FB}\u200D\u{1F692}|man_firefighter male-firefighter|fire firetruck
\u{1F469}\u200D\u{1F692}|\u{1F469}\u{1F3FB}\u200D\u{1F692}|woman_firefighter female-firefighter|fire firetruck
\u{1F46E}|\u{1F46E}\u{1F3FB}|cop police_officer|apprehend arrest citation law over pulled undercover
\u{1F46E}\u200D\u2642\uFE0F|\u{1F46E}\u{1F3FB}\u200D\u2642\uFE0F|policeman male-police-officer|man apprehend arrest citation cop law over pulled undercover
\u{1F46E}\u200D\u2640\uFE0F|\u{1F46E}\u{1F3FB}\u200D\u2640\uFE0F|policewoman female-police-officer|woman apprehend arrest citation cop law over pulled undercover
\u{1F575}\uFE0F|\u{1F575}\u{1F3FB}|detective sleuth_or_spy|
\u{1F575}\uFE0F\u200D\u2642\uFE0F|\u{1F575}\u{1F3FB}\u200D\u2642\uFE0F|male_detective male-detective|man sleuth spy
\u{1F575}\uFE0F\u200D\u2640\uFE0F|\u{1F575}\u{1F3FB}\u200D\u2640\uFE0F|female_detective female-detective|woman sleuth spy
\u{1F482}|\u{1F482}\u{1F3FB}|guard|buckingham helmet london palace
\u{1F482}\u200D\u2642\uFE0F|\u{1F482}\u{1F3FB}\u200D\u2642\uFE0F|guardsman male-guard|man buckingham helmet london palace
\u{1F482}\u200D\u2640\uFE0F|\u{1F482}\u{1F3FB}\u200D\u2640\uFE0F|guardswoman female-guard|woman buckingham helmet london palace
\u{1F977}|\u{1F977}\u{1F3FB}|ninja|assassin fight fighter hidden person secret skills sly soldier stealth war
\u{1F477}|\u{1F477}\u{1F3FB}|construction_worker|build fix hardhat hat man person rebuild remodel repair work
\u{1F477}\u200D\u2642\uFE0F|\u{1F477}\u{1F3FB}\u200D\u2642\uFE0F|construction_worker_man male-construction-worker|build fix hardhat hat rebuild remodel repair work
\u{1F477}\u200D\u2640\uFE0F|\u{1F477}\u{1F3FB}\u200D\u2640\uFE0F|construction_worker_woman female-construction-worker|build fix hardhat hat man rebuild remodel repair work
\u{1FAC5}|\u{1FAC5}\u{1F3FB}|person_with_crown|monarch noble regal royal royalty
\u{1F934}|\u{1F934}\u{1F3FB}|prince|crown fairy fairytale fantasy king royal royalty tale
\u{1F478}|\u{1F478}\u{1F3FB}|princess|crown fairy fairytale fantasy queen royal royalty tale
\u{1F473}|\u{1F473}\u{1F3FB}|person_with_turban|wearing
\u{1F473}\u200D\u2642\uFE0F|\u{1F473}\u{1F3FB}\u200D\u2642\uFE0F|man_with_turban man-wearing-turban|
\u{1F473}\u200D\u2640\uFE0F|\u{1F473}\u{1F3FB}\u200D\u2640\uFE0F|woman_with_turban woman-wearing-turban|
\u{1F472}|\u{1F472}\u{1F3FB}|man_with_gua_pi_mao|person skullcap chinese cap guapi hat
\u{1F9D5}|\u{1F9D5}\u{1F3FB}|woman_with_headscarf person_with_headscarf|bandana head hijab kerchief mantilla tichel
\u{1F935}|\u{1F935}\u{1F3FB}|person_in_tuxedo|formal wedding
\u{1F935}\u200D\u2642\uFE0F|\u{1F935}\u{1F3FB}\u200D\u2642\uFE0F|man_in_tuxedo|formal groom wedding
\u{1F935}\u200D\u2640\uFE0F|\u{1F935}\u{1F3FB}\u200D\u2640\uFE0F|woman_in_tuxedo|formal wedding
\u{1F470}|\u{1F470}\u{1F3FB}|person_with_veil|wedding
\u{1F470}\u200D\u2642\uFE0F|\u{1F470}\u{1F3FB}\u200D\u2642\uFE0F|man_with_veil|wedding
\u{1F470}\u200D\u2640\uFE0F|\u{1F470}\u{1F3FB}\u200D\u2640\uFE0F|bride_with_veil woman_with_veil|wedding
\u{1F930}|\u{1F930}\u{1F3FB}|pregnant_woman|
\u{1FAC3}|\u{1FAC3}\u{1F3FB}|pregnant_man|belly bloated full overeat
\u{1FAC4}|\u{1FAC4}\u{1F3FB}|pregnant_person|belly bloated full overeat stuffed
\u{1F931}|\u{1F931}\u{1F3FB}|breast_feeding breast-feeding|baby mom mother nursing woman
\u{1F469}\u200D\u{1F37C}|\u{1F469}\u{1F3FB}\u200D\u{1F37C}|woman_feeding_baby|feed mom mother nanny newborn nursing
\u{1F468}\u200D\u{1F37C}|\u{1F468}\u{1F3FB}\u200D\u{1F37C}|man_feeding_baby|dad father feed nanny newborn nursing
\u{1F9D1}\u200D\u{1F37C}|\u{1F9D1}\u{1F3FB}\u200D\u{1F37C}|person_feeding_baby|feed nanny newborn nursing parent
\u{1F47C}|\u{1F47C}\u{1F3FB}|angel|baby church face fairy fairytale fantasy tale
\u{1F385}|\u{1F385}\u{1F3FB}|santa|claus christmas celebration fairy fantasy father holiday merry tale xmas
\u{1F936}|\u{1F936}\u{1F3FB}|mrs_claus mother_christmas|celebration fairy fantasy holiday merry santa tale xmas
\u{1F9D1}\u200D\u{1F384}|\u{1F9D1}\u{1F3FB}\u200D\u{1F384}|mx_claus|christmas celebration fairy fantasy holiday merry santa tale xmas
\u{1F9B8}|\u{1F9B8}\u{1F3FB}|superhero|good hero superpower
\u{1F9B8}\u200D\u2642\uFE0F|\u{1F9B8}\u{1F3FB}\u200D\u2642\uFE0F|superhero_man male_superhero|good hero superpower
\u{1F9B8}\u200D\u2640\uFE0F|\u{1F9B8}\u{1F3FB}\u200D\u2640\uFE0F|superhero_woman female_superhero|good hero heroine superpower
\u{1F9B9}|\u{1F9B9}\u{1F3FB}|supervillain|bad criminal evil superpower villain
\u{1F9B9}\u200D\u2642\uFE0F|\u{1F9B9}\u{1F3FB}\u200D\u2642\uFE0F|supervillain_man male_supervillain|bad criminal evil superpower villain
\u{1F9B9}\u200D\u2640\uFE0F|\u{1F9B9}\u{1F3FB}\u200D\u2640\uFE0F|supervillain_woman female_supervillain|bad criminal evil superpower villain
\u{1F9D9}|\u{1F9D9}\u{1F3FB}|mage|fantasy magic play sorcerer sorceress sorcery spell summon witch wizard
\u{1F9D9}\u200D\u2642\uFE0F|\u{1F9D9}\u{1F3FB}\u200D\u2642\uFE0F|mage_man male_mage|fantasy magic play sorcerer sorceress sorcery spell summon witch wizard
\u{1F9D9}\u200D\u2640\uFE0F|\u{1F9D9}\u{1F3FB}\u200D\u2640\uFE0F|mage_woman female_mage|fantasy magic play sorcerer sorceress sorcery spell summon witch wizard
\u{1F9DA}|\u{1F9DA}\u{1F3FB}|fairy|fairytale fantasy myth person pixie tale wings
\u{1F9DA}\u200D\u2642\uFE0F|\u{1F9DA}\u{1F3FB}\u200D\u2642\uFE0F|fairy_man male_fairy|oberon puck fairytale fantasy myth person pixie tale wings
\u{1F9DA}\u200D\u2640\uFE0F|\u{1F9DA}\u{1F3FB}\u200D\u2640\uFE0F|fairy_woman female_fairy|titania fairytale fantasy myth person pixie tale wings
\u{1F9DB}|\u{1F9DB}\u{1F3FB}|vampire|dracula blood fangs halloween scary supernatural teeth undead
\u{1F9DB}\u200D\u2642\uFE0F|\u{1F9DB}\u{1F3FB}\u200D\u2642\uFE0F|vampire_man male_vampire|blood fangs halloween scary supernatural teeth undead
\u{1F9DB}\u200D\u2640\uFE0F|\u{1F9DB}\u{1F3FB}\u200D\u2640\uFE0F|vampire_woman female_vampire|blood fangs halloween scary supernatural teeth undead
\u{1F9DC}|\u{1F9DC}\u{1F3FB}|merperson|creature fairytale folklore ocean sea siren trident
\u{1F9DC}\u200D\u2642\uFE0F|\u{1F9DC}\u{1F3FB}\u200D\u2642\uFE0F|merman|neptune poseidon triton creature fairytale folklore ocean sea siren trident
\u{1F9DC}\u200D\u2640\uFE0F|\u{1F9DC}\u{1F3FB}\u200D\u2640\uFE0F|mermaid|creature fairytale folklore merwoman ocean sea siren trident
\u{1F9DD}|\u{1F9DD}\u{1F3FB}|elf|elves enchantment fantasy folklore magic magical myth
\u{1F9DD}\u200D\u2642\uFE0F|\u{1F9DD}\u{1F3FB}\u200D\u2642\uFE0F|elf_man male_elf|elves enchantment fantasy folklore magic magical myth
\u{1F9DD}\u200D\u2640\uFE0F|\u{1F9DD}\u{1F3FB}\u200D\u2640\uFE0F|elf_woman female_elf|elves enchantment fantasy folklore magic magical myth
\u{1F9DE}||genie|djinn fantasy jinn lamp myth rub wishes
\u{1F9DE}\u200D\u2642\uFE0F||genie_man male_genie|djinn fantasy jinn lamp myth rub wishes
\u{1F9DE}\u200D\u2640\uFE0F||genie_woman female_genie|djinn fantasy jinn lamp myth rub wishes
\u{1F9DF}||zombie|apocalypse dead halloween horror scary undead walking
\u{1F9DF}\u200D\u2642\uFE0F||zombie_man male_zombie|apocalypse dead halloween horror scary undead walking
\u{1F9DF}\u200D\u2640\uFE0F||zombie_woman female_zombie|apocalypse dead halloween horror scary undead walking
\u{1F9CC}||troll|fairy fantasy monster tale trolling
\u{1FAC8}||hairy_creature|bigfoot cryptid forest giant sasquatch woodwose yeti
\u{1F486}|\u{1F486}\u{1F3FB}|massage|person getting face headache relax relaxing salon soothe spa tension therapy treatment
\u{1F486}\u200D\u2642\uFE0F|\u{1F486}\u{1F3FB}\u200D\u2642\uFE0F|massage_man man-getting-massage|face headache relax relaxing salon soothe spa tension therapy treatment
\u{1F486}\u200D\u2640\uFE0F|\u{1F486}\u{1F3FB}\u200D\u2640\uFE0F|massage_woman woman-getting-massage|face headache relax relaxing salon soothe spa tension therapy treatment
\u{1F487}|\u{1F487}\u{1F3FB}|haircut|person getting barber beauty chop cosmetology cut groom hair parlor shears style
\u{1F487}\u200D\u2642\uFE0F|\u{1F487}\u{1F3FB}\u200D\u2642\uFE0F|haircut_man man-getting-haircut|barber beauty chop cosmetology cut groom hair parlor person shears style
\u{1F487}\u200D\u2640\uFE0F|\u{1F487}\u{1F3FB}\u200D\u2640\uFE0F|haircut_woman woman-getting-haircut|barber beauty chop cosmetology cut groom hair parlor person shears style
\u{1F6B6}|\u{1F6B6}\u{1F3FB}|walking|person amble gait hike man pace pedestrian stride stroll walk
\u{1F6B6}\u200D\u2642\uFE0F|\u{1F6B6}\u{1F3FB}\u200D\u2642\uFE0F|walking_man man-walking|amble gait hike pace pedestrian stride stroll walk
\u{1F6B6}\u200D\u2640\uFE0F|\u{1F6B6}\u{1F3FB}\u200D\u2640\uFE0F|walking_woman woman-walking|amble gait hike man pace pedestrian stride stroll walk
\u{1F6B6}\u200D\u27A1\uFE0F|\u{1F6B6}\u{1F3FB}\u200D\u27A1\uFE0F|person_walking_facing_right|amble gait hike man pace pedestrian stride stroll walk
\u{1F6B6}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|\u{1F6B6}\u{1F3FB}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|woman_walking_facing_right|amble gait hike man pace pedestrian stride stroll walk
\u{1F6B6}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|\u{1F6B6}\u{1F3FB}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|man_walking_facing_right|amble gait hike pace pedestrian stride stroll walk
\u{1F9CD}|\u{1F9CD}\u{1F3FB}|standing_person|stand
\u{1F9CD}\u200D\u2642\uFE0F|\u{1F9CD}\u{1F3FB}\u200D\u2642\uFE0F|standing_man man_standing|stand
\u{1F9CD}\u200D\u2640\uFE0F|\u{1F9CD}\u{1F3FB}\u200D\u2640\uFE0F|standing_woman woman_standing|stand
\u{1F9CE}|\u{1F9CE}\u{1F3FB}|kneeling_person|kneel knees
\u{1F9CE}\u200D\u2642\uFE0F|\u{1F9CE}\u{1F3FB}\u200D\u2642\uFE0F|kneeling_man man_kneeling|kneel knees
\u{1F9CE}\u200D\u2640\uFE0F|\u{1F9CE}\u{1F3FB}\u200D\u2640\uFE0F|kneeling_woman woman_kneeling|kneel knees
\u{1F9CE}\u200D\u27A1\uFE0F|\u{1F9CE}\u{1F3FB}\u200D\u27A1\uFE0F|person_kneeling_facing_right|kneel knees
\u{1F9CE}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|\u{1F9CE}\u{1F3FB}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|woman_kneeling_facing_right|kneel knees
\u{1F9CE}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|\u{1F9CE}\u{1F3FB}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|man_kneeling_facing_right|kneel knees
\u{1F9D1}\u200D\u{1F9AF}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9AF}|person_with_probing_cane|white accessibility blind
\u{1F9D1}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|person_with_white_cane_facing_right|accessibility blind probing
\u{1F468}\u200D\u{1F9AF}|\u{1F468}\u{1F3FB}\u200D\u{1F9AF}|man_with_probing_cane|white accessibility blind
\u{1F468}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|\u{1F468}\u{1F3FB}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|man_with_white_cane_facing_right|accessibility blind probing
\u{1F469}\u200D\u{1F9AF}|\u{1F469}\u{1F3FB}\u200D\u{1F9AF}|woman_with_probing_cane|white accessibility blind
\u{1F469}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|\u{1F469}\u{1F3FB}\u200D\u{1F9AF}\u200D\u27A1\uFE0F|woman_with_white_cane_facing_right|accessibility blind probing
\u{1F9D1}\u200D\u{1F9BC}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9BC}|person_in_motorized_wheelchair|accessibility
\u{1F9D1}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|person_in_motorized_wheelchair_facing_right|accessibility
\u{1F468}\u200D\u{1F9BC}|\u{1F468}\u{1F3FB}\u200D\u{1F9BC}|man_in_motorized_wheelchair|accessibility
\u{1F468}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|\u{1F468}\u{1F3FB}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|man_in_motorized_wheelchair_facing_right|accessibility
\u{1F469}\u200D\u{1F9BC}|\u{1F469}\u{1F3FB}\u200D\u{1F9BC}|woman_in_motorized_wheelchair|accessibility
\u{1F469}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|\u{1F469}\u{1F3FB}\u200D\u{1F9BC}\u200D\u27A1\uFE0F|woman_in_motorized_wheelchair_facing_right|accessibility
\u{1F9D1}\u200D\u{1F9BD}|\u{1F9D1}\u{1F3FB}\u200D\u{1F9BD}|person_in_manual_wheelchair|accessibility
\u{1F9D1}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|\u{1F9D1}\u{1F3FB}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|person_in_manual_wheelchair_facing_right|accessibility
\u{1F468}\u200D\u{1F9BD}|\u{1F468}\u{1F3FB}\u200D\u{1F9BD}|man_in_manual_wheelchair|accessibility
\u{1F468}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|\u{1F468}\u{1F3FB}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|man_in_manual_wheelchair_facing_right|accessibility
\u{1F469}\u200D\u{1F9BD}|\u{1F469}\u{1F3FB}\u200D\u{1F9BD}|woman_in_manual_wheelchair|accessibility
\u{1F469}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|\u{1F469}\u{1F3FB}\u200D\u{1F9BD}\u200D\u27A1\uFE0F|woman_in_manual_wheelchair_facing_right|accessibility
\u{1F3C3}|\u{1F3C3}\u{1F3FB}|runner running|person fast hurry marathon move quick race racing run rush speed
\u{1F3C3}\u200D\u2642\uFE0F|\u{1F3C3}\u{1F3FB}\u200D\u2642\uFE0F|running_man man-running|fast hurry marathon move quick race racing run rush speed
\u{1F3C3}\u200D\u2640\uFE0F|\u{1F3C3}\u{1F3FB}\u200D\u2640\uFE0F|running_woman woman-running|fast hurry marathon move quick race racing run rush speed
\u{1F3C3}\u200D\u27A1\uFE0F|\u{1F3C3}\u{1F3FB}\u200D\u27A1\uFE0F|person_running_facing_right|fast hurry marathon move quick race racing run rush speed
\u{1F3C3}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|\u{1F3C3}\u{1F3FB}\u200D\u2640\uFE0F\u200D\u27A1\uFE0F|woman_running_facing_right|fast hurry marathon move quick race racing run rush speed
\u{1F3C3}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|\u{1F3C3}\u{1F3FB}\u200D\u2642\uFE0F\u200D\u27A1\uFE0F|man_running_facing_right|fast hurry marathon move quick race racing run rush speed
\u{1F9D1}\u200D\u{1FA70}|\u{1F9D1}\u{1F3FB}\u200D\u{1FA70}|ballet_dancer|
\u{1F483}|\u{1F483}\u{1F3FB}|dancer woman_dancing|dance elegant festive flair flamenco groove lets salsa tango
\u{1F57A}|\u{1F57A}\u{1F3FB}|man_dancing|dance dancer elegant festive flair flamenco groove lets salsa tango
\u{1F574}\uFE0F|\u{1F574}\u{1F3FB}|business_suit_levitating man_in_business_suit_levitating|person
\u{1F46F}|\u{1F46F}\u{1F3FB}|dancers|people with bunny ears bestie bff counterpart dancer double ear identical pair party partying soulmate twin twinsies
\u{1F46F}\u200D\u2642\uFE0F|\u{1F46F}\u{1F3FB}\u200D\u2642\uFE0F|dancing_men men-with-bunny-ears-partying man-with-bunny-ears-partying|bestie bff counterpart dancer double ear identical pair party people soulmate twin twinsies
\u{1F46F}\u200D\u2640\uFE0F|\u{1F46F}\u{1F3FB}\u200D\u2640\uFE0F|dancing_women women-with-bunny-ears-partying woman-with-bunny-ears-partying|bestie bff counterpart dancer double ear identical pair party people soulmate twin twinsies
\u{1F9D6}|\u{1F9D6}\u{1F3FB}|sauna_person person_in_steamy_room|day luxurious pamper relax spa steam steambath unwind
\u{1F9D6}\u200D\u2642\uFE0F|\u{1F9D6}\u{1F3FB}\u200D\u2642\uFE0F|sauna_man man_in_steamy_room|day luxurious pamper relax spa steam steambath unwind
\u{1F9D6}\u200D\u2640\uFE0F|\u{1F9D6}\u{1F3FB}\u200D\u2640\uFE0F|sauna_woman woman_in_steamy_room|day luxurious pamper relax spa steam steambath unwind
\u{1F9D7}|\u{1F9D7}\u{1F3FB}|climbing person_climbing|climb climber mountain rock scale up
\u{1F9D7}\u200D\u2642\uFE0F|\u{1F9D7}\u{1F3FB}\u200D\u2642\uFE0F|climbing_man man_climbing|climb climber mountain rock scale up
\u{1F9D7}\u200D\u2640\uFE0F|\u{1F9D7}\u{1F3FB}\u200D\u2640\uFE0F|climbing_woman woman_climbing|climb climber mountain rock scale up
\u{1F93A}||person_fencing fencer|sword
\u{1F3C7}|\u{1F3C7}\u{1F3FB}|horse_racing|jockey racehorse riding sport
\u26F7\uFE0F||skier|ski snow
\u{1F3C2}|\u{1F3C2}\u{1F3FB}|snowboarder|ski snow snowboard sport
\u{1F3CC}\uFE0F|\u{1F3CC}\u{1F3FB}|golfing golfer|person ball birdie caddy driving golf green pga putt range tee
\u{1F3CC}\uFE0F\u200D\u2642\uFE0F|\u{1F3CC}\u{1F3FB}\u200D\u2642\uFE0F|golfing_man man-golfing|ball birdie caddy driving golf green pga putt range tee
\u{1F3CC}\uFE0F\u200D\u2640\uFE0F|\u{1F3CC}\u{1F3FB}\u200D\u2640\uFE0F|golfing_woman woman-golfing|ball birdie caddy driving golf green pga putt range tee
\u{1F3C4}|\u{1F3C4}\u{1F3FB}|surfer|person surfing beach ocean sport surf swell waves
\u{1F3C4}\u200D\u2642\uFE0F|\u{1F3C4}\u{1F3FB}\u200D\u2642\uFE0F|surfing_man man-surfing|beach ocean sport surf surfer swell waves
\u{1F3C4}\u200D\u2640\uFE0F|\u{1F3C4}\u{1F3FB}\u200D\u2640\uFE0F|surfing_woman woman-surfing|beach ocean person sport surf surfer swell waves
\u{1F6A3}|\u{1F6A3}\u{1F3FB}|rowboat|person rowing boat canoe cruise fishing lake oar paddle raft river row
\u{1F6A3}\u200D\u2642\uFE0F|\u{1F6A3}\u{1F3FB}\u200D\u2642\uFE0F|rowing_man man-rowing-boat|canoe cruise fishing lake oar paddle raft river row rowboat
\u{1F6A3}\u200D\u2640\uFE0F|\u{1F6A3}\u{1F3FB}\u200D\u2640\uFE0F|rowing_woman woman-rowing-boat|canoe cruise fishing lake oar paddle raft river row rowboat
\u{1F3CA}|\u{1F3CA}\u{1F3FB}|swimmer|person swimming freestyle sport swim triathlon
\u{1F3CA}\u200D\u2642\uFE0F|\u{1F3CA}\u{1F3FB}\u200D\u2642\uFE0F|swimming_man man-swimming|freestyle sport swim swimmer triathlon
\u{1F3CA}\u200D\u2640\uFE0F|\u{1F3CA}\u{1F3FB}\u200D\u2640\uFE0F|swimming_woman woman-swimming|freestyle man sport swim swimmer triathlon
\u26F9\uFE0F|\u26F9\u{1F3FB}|bouncing_ball_person person_with_ball|athletic basketball championship dribble net player throw
\u26F9\uFE0F\u200D\u2642\uFE0F|\u26F9\u{1F3FB}\u200D\u2642\uFE0F|basketball_man bouncing_ball_man man-bouncing-ball|athletic championship dribble net player throw
\u26F9\uFE0F\u200D\u2640\uFE0F|\u26F9\u{1F3FB}\u200D\u2640\uFE0F|basketball_woman bouncing_ball_woman woman-bouncing-ball|athletic championship dribble net player throw
\u{1F3CB}\uFE0F|\u{1F3CB}\u{1F3FB}|weight_lifting weight_lifter|person weights barbell bodybuilder deadlift powerlifting weightlifter workout
\u{1F3CB}\uFE0F\u200D\u2642\uFE0F|\u{1F3CB}\u{1F3FB}\u200D\u2642\uFE0F|weight_lifting_man man-lifting-weights|barbell bodybuilder deadlift lifter powerlifting weightlifter workout
\u{1F3CB}\uFE0F\u200D\u2640\uFE0F|\u{1F3CB}\u{1F3FB}\u200D\u2640\uFE0F|weight_lifting_woman woman-lifting-weights|barbell bodybuilder deadlift lifter powerlifting weightlifter workout
\u{1F6B4}|\u{1F6B4}\u{1F3FB}|bicyclist|person biking bicycle bike cycle cyclist riding sport
\u{1F6B4}\u200D\u2642\uFE0F|\u{1F6B4}\u{1F3FB}\u200D\u2642\uFE0F|biking_man man-biking|bicycle bicyclist bike cycle cyclist riding sport
\u{1F6B4}\u200D\u2640\uFE0F|\u{1F6B4}\u{1F3FB}\u200D\u2640\uFE0F|biking_woman woman-biking|bicycle bicyclist bike cycle cyclist riding sport
\u{1F6B5}|\u{1F6B5}\u{1F3FB}|mountain_bicyclist|person biking bicycle bike cycle cyclist riding sport
\u{1F6B5}\u200D\u2642\uFE0F|\u{1F6B5}\u{1F3FB}\u200D\u2642\uFE0F|mountain_biking_man man-mountain-biking|bicycle bicyclist bike cycle cyclist riding sport
\u{1F6B5}\u200D\u2640\uFE0F|\u{1F6B5}\u{1F3FB}\u200D\u2640\uFE0F|mountain_biking_woman woman-mountain-biking|bicycle bicyclist bike cycle cyclist riding sport
\u{1F938}|\u{1F938}\u{1F3FB}|cartwheeling person_doing_cartwheel|active excited flip gymnastics happy somersault
\u{1F938}\u200D\u2642\uFE0F|\u{1F938}\u{1F3FB}\u200D\u2642\uFE0F|man_cartwheeling man-cartwheeling|active cartwheel excited flip gymnastics happy somersault
\u{1F938}\u200D\u2640\uFE0F|\u{1F938}\u{1F3FB}\u200D\u2640\uFE0F|woman_cartwheeling woman-cartwheeling|active cartwheel excited flip gymnastics happy somersault
\u{1F93C}|\u{1F93C}\u{1F3FB}|wrestling wrestlers|people combat duel grapple ring tournament wrestle
\u{1F93C}\u200D\u2642\uFE0F|\u{1F93C}\u{1F3FB}\u200D\u2642\uFE0F|men_wrestling man-wrestling|combat duel grapple ring tournament wrestle
\u{1F93C}\u200D\u2640\uFE0F|\u{1F93C}\u{1F3FB}\u200D\u2640\uFE0F|women_wrestling woman-wrestling|combat duel grapple ring tournament wrestle
\u{1F93D}|\u{1F93D}\u{1F3FB}|water_polo|person playing sport swimming waterpolo
\u{1F93D}\u200D\u2642\uFE0F|\u{1F93D}\u{1F3FB}\u200D\u2642\uFE0F|man_playing_water_polo man-playing-water-polo|sport swimming waterpolo
\u{1F93D}\u200D\u2640\uFE0F|\u{1F93D}\u{1F3FB}\u200D\u2640\uFE0F|woman_playing_water_polo woman-playing-water-polo|sport swimming waterpolo
\u{1F93E}|\u{1F93E}\u{1F3FB}|handball_person handball|playing athletics ball catch chuck hurl lob pitch sport throw toss
\u{1F93E}\u200D\u2642\uFE0F|\u{1F93E}\u{1F3FB}\u200D\u2642\uFE0F|man_playing_handball man-playing-handball|athletics ball catch chuck hurl lob pitch sport throw toss
\u{1F93E}\u200D\u2640\uFE0F|\u{1F93E}\u{1F3FB}\u200D\u2640\uFE0F|woman_playing_handball woman-playing-handball|athletics ball catch chuck hurl lob pitch sport throw toss
\u{1F939}|\u{1F939}\u{1F3FB}|juggling_person juggling|act balance balancing handle juggle manage multitask skill
\u{1F939}\u200D\u2642\uFE0F|\u{1F939}\u{1F3FB}\u200D\u2642\uFE0F|man_juggling man-juggling|act balance balancing handle juggle manage multitask skill
\u{1F939}\u200D\u2640\uFE0F|\u{1F939}\u{1F3FB}\u200D\u2640\uFE0F|woman_juggling woman-juggling|act balance balancing handle juggle manage multitask skill
\u{1F9D8}|\u{1F9D8}\u{1F3FB}|lotus_position person_in_lotus_position|cross legged legs meditation peace relax serenity yoga yogi zen
\u{1F9D8}\u200D\u2642\uFE0F|\u{1F9D8}\u{1F3FB}\u200D\u2642\uFE0F|lotus_position_man man_in_lotus_position|cross legged legs meditation peace relax serenity yoga yogi zen
\u{1F9D8}\u200D\u2640\uFE0F|\u{1F9D8}\u{1F3FB}\u200D\u2640\uFE0F|lotus_position_woman woman_in_lotus_position|cross legged legs meditation peace relax serenity yoga yogi zen
\u{1F6C0}|\u{1F6C0}\u{1F3FB}|bath|person taking bathtub tub
\u{1F6CC}|\u{1F6CC}\u{1F3FB}|sleeping_bed sleeping_accommodation|person in bedtime good goodnight hotel nap night sleep tired zzz
\u{1F9D1}\u200D\u{1F91D}\u200D\u{1F9D1}|\u{1F9D1}\u{1F3FB}\u200D\u{1F91D}\u200D\u{1F9D1}\u{1F3FB}|people_holding_hands|bae bestie bff couple dating flirt friends hand hold twins
\u{1F46D}|\u{1F46D}\u{1F3FB}|two_women_holding_hands women_holding_hands|bae bestie bff couple dating flirt friends girls hand hold sisters twins
\u{1F46B}|\u{1F46B}\u{1F3FB}|couple man_and_woman_holding_hands woman_and_man_holding_hands|bae bestie bff dating flirt friends hand hold twins
\u{1F46C}|\u{1F46C}\u{1F3FB}|two_men_holding_hands men_holding_hands|bae bestie bff boys brothers couple dating flirt friends hand hold twins
\u{1F48F}|\u{1F48F}\u{1F3FB}|couplekiss|kiss anniversary babe bae couple date dating heart love mwah person romance together xoxo
\u{1F469}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F468}|\u{1F469}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F468}\u{1F3FB}|couplekiss_man_woman woman-kiss-man|anniversary babe bae couple date dating heart love mwah person romance together xoxo
\u{1F468}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F468}|\u{1F468}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F468}\u{1F3FB}|couplekiss_man_man man-kiss-man|anniversary babe bae couple date dating heart love mwah person romance together xoxo
\u{1F469}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F469}|\u{1F469}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F48B}\u200D\u{1F469}\u{1F3FB}|couplekiss_woman_woman woman-kiss-woman|anniversary babe bae couple date dating heart love mwah person romance together xoxo
\u{1F491}|\u{1F491}\u{1F3FB}|couple_with_heart|anniversary babe bae dating kiss love person relationship romance together you
\u{1F469}\u200D\u2764\uFE0F\u200D\u{1F468}|\u{1F469}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F468}\u{1F3FB}|couple_with_heart_woman_man woman-heart-man|anniversary babe bae dating kiss love person relationship romance together you
\u{1F468}\u200D\u2764\uFE0F\u200D\u{1F468}|\u{1F468}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F468}\u{1F3FB}|couple_with_heart_man_man man-heart-man|anniversary babe bae dating kiss love person relationship romance together you
\u{1F469}\u200D\u2764\uFE0F\u200D\u{1F469}|\u{1F469}\u{1F3FB}\u200D\u2764\uFE0F\u200D\u{1F469}\u{1F3FB}|couple_with_heart_woman_woman woman-heart-woman|anniversary babe bae dating kiss love person relationship romance together you
\u{1F468}\u200D\u{1F469}\u200D\u{1F466}||family_man_woman_boy man-woman-boy|child
\u{1F468}\u200D\u{1F469}\u200D\u{1F467}||family_man_woman_girl man-woman-girl|child
\u{1F468}\u200D\u{1F469}\u200D\u{1F467}\u200D\u{1F466}||family_man_woman_girl_boy man-woman-girl-boy|child
\u{1F468}\u200D\u{1F469}\u200D\u{1F466}\u200D\u{1F466}||family_man_woman_boy_boy man-woman-boy-boy|child
\u{1F468}\u200D\u{1F469}\u200D\u{1F467}\u200D\u{1F467}||family_man_woman_girl_girl man-woman-girl-girl|child
\u{1F468}\u200D\u{1F468}\u200D\u{1F466}||family_man_man_boy man-man-boy|child
\u{1F468}\u200D\u{1F468}\u200D\u{1F467}||family_man_man_girl man-man-girl|child
\u{1F468}\u200D\u{1F468}\u200D\u{1F467}\u200D\u{1F466}||family_man_man_girl_boy man-man-girl-boy|child
\u{1F468}\u200D\u{1F468}\u200D\u{1F466}\u200D\u{1F466}||family_man_man_boy_boy man-man-boy-boy|child
\u{1F468}\u200D\u{1F468}\u200D\u{1F467}\u200D\u{1F467}||family_man_man_girl_girl man-man-girl-girl|child
\u{1F469}\u200D\u{1F469}\u200D\u{1F466}||family_woman_woman_boy woman-woman-boy|child
\u{1F469}\u200D\u{1F469}\u200D\u{1F467}||family_woman_woman_girl woman-woman-girl|child
\u{1F469}\u200D\u{1F469}\u200D\u{1F467}\u200D\u{1F466}||family_woman_woman_girl_boy woman-woman-girl-boy|child
\u{1F469}\u200D\u{1F469}\u200D\u{1F466}\u200D\u{1F466}||family_woman_woman_boy_boy woman-woman-boy-boy|child
\u{1F469}\u200D\u{1F469}\u200D\u{1F467}\u200D\u{1F467}||family_woman_woman_girl_girl woman-woman-girl-girl|child
\u{1F468}\u200D\u{1F466}||family_man_boy man-boy|child
\u{1F468}\u200D\u{1F466}\u200D\u{1F466}||family_man_boy_boy man-boy-boy|child
\u{1F468}\u200D\u{1F467}||family_man_girl man-girl|child
\u{1F468}\u200D\u{1F467}\u200D\u{1F466}||family_man_girl_boy man-girl-boy|child
\u{1F468}\u200D\u{1F467}\u200D\u{1F467}||family_man_girl_girl man-girl-girl|child
\u{1F469}\u200D\u{1F466}||family_woman_boy woman-boy|child
\u{1F469}\u200D\u{1F466}\u200D\u{1F466}||family_woman_boy_boy woman-boy-boy|child
\u{1F469}\u200D\u{1F467}||family_woman_girl woman-girl|child
\u{1F469}\u200D\u{1F467}\u200D\u{1F466}||family_woman_girl_boy woman-girl-boy|child
\u{1F469}\u200D\u{1F467}\u200D\u{1F467}||family_woman_girl_girl woman-girl-girl|child
\u{1F5E3}\uFE0F||speaking_head speaking_head_in_silhouette|face speak
\u{1F464}||bust_in_silhouette|mysterious shadow
\u{1F465}||busts_in_silhouette|bff bust everyone friend friends people
\u{1FAC2}||people_hugging|comfort embrace farewell friendship goodbye hello hug love thanks
\u{1F46A}||family|child
\u{1F9D1}\u200D\u{1F9D1}\u200D\u{1F9D2}||family_adult_adult_child|
\u{1F9D1}\u200D\u{1F9D1}\u200D\u{1F9D2}\u200D\u{1F9D2}||family_adult_adult_child_child|
\u{1F9D1}\u200D\u{1F9D2}||family_adult_child|
\u{1F9D1}\u200D\u{1F9D2}\u200D\u{1F9D2}||family_adult_child_child|
\u{1F463}||footprints|barefoot clothing footprint omw print walk
\u{1FAC6}||fingerprint|clue crime detective forensics identity mystery print safety trace`,`\u{1F435}||monkey_face|animal banana
\u{1F412}||monkey|animal banana
\u{1F98D}||gorilla|animal
\u{1F9A7}||orangutan|animal ape monkey
\u{1F436}||dog|face adorbs animal pet puppies puppy
\u{1F415}||dog2|dog animal animals dogs pet
\u{1F9AE}||guide_dog|accessibility animal blind
\u{1F415}\u200D\u{1F9BA}||service_dog|accessibility animal assistance
\u{1F429}||poodle|animal dog fluffy
\u{1F43A}||wolf|animal face
\u{1F98A}||fox_face|animal
\u{1F99D}||raccoon|animal curious sly
\u{1F431}||cat|face animal kitten kitty pet
\u{1F408}||cat2|cat animal animals cats kitten pet
\u{1F408}\u200D\u2B1B||black_cat|animal feline halloween meow unlucky
\u{1F981}||lion lion_face|leo alpha animal mane order rawr roar safari strong zodiac
\u{1F42F}||tiger|face animal big cat predator
\u{1F405}||tiger2|tiger animal big cat predator zoo
\u{1F406}||leopard|animal big cat predator zoo
\u{1F434}||horse|face animal dressage equine farm horses
\u{1FACE}||moose|alces animal antlers elk mammal
\u{1FACF}||donkey|animal ass burro hinny mammal mule stubborn
\u{1F40E}||racehorse|horse animal equestrian farm racing
\u{1F984}||unicorn unicorn_face|
\u{1F993}||zebra zebra_face|animal stripe
\u{1F98C}||deer|animal
\u{1F9AC}||bison|animal buffalo herd wisent
\u{1F42E}||cow|face animal farm milk moo
\u{1F402}||ox|taurus animal animals bull farm zodiac
\u{1F403}||water_buffalo|animal zoo
\u{1F404}||cow2|cow animal animals farm milk moo
\u{1F437}||pig|face animal bacon farm pork
\u{1F416}||pig2|pig animal bacon farm pork sow
\u{1F417}||boar|animal pig
\u{1F43D}||pig_nose|animal face farm smell snout
\u{1F40F}||ram|aries animal horns male sheep zodiac zoo
\u{1F411}||sheep|ewe animal baa farm female fluffy lamb wool
\u{1F410}||goat|capricorn animal farm milk zodiac
\u{1F42A}||dromedary_camel|animal desert hump one
\u{1F42B}||camel|two hump animal bactrian desert
\u{1F999}||llama|alpaca animal guanaco vicuna wool
\u{1F992}||giraffe giraffe_face|animal spots
\u{1F418}||elephant|animal
\u{1F9A3}||mammoth|animal extinction large tusk wooly
\u{1F98F}||rhinoceros|animal
\u{1F99B}||hippopotamus|animal hippo
\u{1F42D}||mouse|face animal
\u{1F401}||mouse2|mouse animal animals
\u{1F400}||rat|animal
\u{1F439}||hamster|animal face pet
\u{1F430}||rabbit|face animal bunny pet
\u{1F407}||rabbit2|rabbit animal bunny pet
\u{1F43F}\uFE0F||chipmunk|animal squirrel
\u{1F9AB}||beaver|animal dam teeth
\u{1F994}||hedgehog|animal spiny
\u{1F987}||bat|animal vampire
\u{1F43B}||bear|animal face grizzly growl honey
\u{1F43B}\u200D\u2744\uFE0F||polar_bear|animal arctic white
\u{1F428}||koala|animal australia bear down face marsupial under
\u{1F43C}||panda_face|animal bamboo
\u{1F9A5}||sloth|lazy slow
\u{1F9A6}||otter|animal fishing playful
\u{1F9A8}||skunk|animal stink
\u{1F998}||kangaroo|animal joey jump marsupial
\u{1F9A1}||badger|animal honey pester
\u{1F43E}||feet paw_prints|paws print
\u{1F983}||turkey|bird gobble thanksgiving
\u{1F414}||chicken|animal bird ornithology
\u{1F413}||rooster|animal bird ornithology
\u{1F423}||hatching_chick|animal baby bird egg
\u{1F424}||baby_chick|animal bird ornithology
\u{1F425}||hatched_chick|front facing baby animal bird newborn ornithology
\u{1F426}||bird|animal ornithology
\u{1F427}||penguin|animal antarctica bird ornithology
\u{1F54A}\uFE0F||dove dove_of_peace|bird fly ornithology
\u{1F985}||eagle|animal bird ornithology
\u{1F986}||duck|animal bird ornithology
\u{1F9A2}||swan|animal bird cygnet duckling ornithology ugly
\u{1F989}||owl|animal bird ornithology wise
\u{1F9A4}||dodo|animal bird extinction large ornithology
\u{1FAB6}||feather|bird flight light plumage
\u{1F9A9}||flamingo|animal bird flamboyant ornithology tropical
\u{1F99A}||peacock|animal bird colorful ornithology ostentatious peahen pretty proud
\u{1F99C}||parrot|animal bird ornithology pirate talk
\u{1FABD}||wing|angelic ascend aviation bird fly flying heavenly mythology soar
\u{1F426}\u200D\u2B1B||black_bird|animal beak caw corvid crow ornithology raven rook
\u{1FABF}||goose|animal bird duck flock fowl gaggle gander geese honk ornithology silly
\u{1F426}\u200D\u{1F525}||phoenix|ascend ascension emerge fantasy firebird glory immortal rebirth reincarnation reinvent renewal revival revive rise transform
\u{1F438}||frog|animal face
\u{1F40A}||crocodile|animal zoo
\u{1F422}||turtle|animal terrapin tortoise
\u{1F98E}||lizard|animal reptile
\u{1F40D}||snake|ophiuchus animal bearer serpent zodiac
\u{1F432}||dragon_face|animal fairy fairytale tale
\u{1F409}||dragon|animal fairy fairytale knights tale
\u{1F995}||sauropod|brachiosaurus brontosaurus dinosaur diplodocus
\u{1F996}||t-rex|tyrannosaurus dinosaur
\u{1F433}||whale|spouting animal beach face ocean
\u{1F40B}||whale2|whale animal beach ocean
\u{1F42C}||dolphin flipper|animal beach ocean
\u{1FACD}||orca|marine ocean whale
\u{1F9AD}||seal|animal lion ocean sea
\u{1F41F}||fish|pisces animal dinner fishes fishing zodiac
\u{1F420}||tropical_fish|animal fishes
\u{1F421}||blowfish|animal fish
\u{1F988}||shark|animal fish
\u{1F419}||octopus|animal creature ocean
\u{1F41A}||shell|spiral animal beach conch sea
\u{1FAB8}||coral|change climate ocean reef sea
\u{1FABC}||jellyfish|animal aquarium burn invertebrate jelly life marine ocean ouch plankton sea sting stinger tentacles
\u{1F980}||crab|cancer zodiac
\u{1F99E}||lobster|animal bisque claws seafood
\u{1F990}||shrimp|food shellfish small
\u{1F991}||squid|animal food mollusk
\u{1F9AA}||oyster|diving pearl
\u{1F40C}||snail|animal escargot garden nature slug
\u{1F98B}||butterfly|insect pretty
\u{1FACC}||monarch_butterfly|caterpillar change fragile hope insect metamorphosis migration transformation
\u{1F41B}||bug|animal garden insect
\u{1F41C}||ant|animal garden insect
\u{1F41D}||bee honeybee|animal bumblebee honey insect nature spring
\u{1FAB2}||beetle|animal bug insect
\u{1F41E}||lady_beetle ladybug|animal garden insect ladybird nature
\u{1F997}||cricket|orthoptera animal bug grasshopper insect
\u{1FAB3}||cockroach|animal insect pest roach
\u{1F577}\uFE0F||spider|animal insect
\u{1F578}\uFE0F||spider_web|
\u{1F982}||scorpion|scorpio scorpius zodiac
\u{1F99F}||mosquito|bite disease fever insect malaria pest virus
\u{1FAB0}||fly|animal disease insect maggot pest rotting
\u{1FAB1}||worm|animal annelid earthworm parasite
\u{1F9A0}||microbe|amoeba bacteria science virus
\u{1F490}||bouquet|anniversary birthday date flower love plant romance
\u{1F338}||cherry_blossom|flower plant spring springtime
\u{1F4AE}||white_flower|
\u{1FAB7}||lotus|buddhism hinduism beauty calm flower peace purity serenity
\u{1F3F5}\uFE0F||rosette|plant
\u{1F339}||rose|beauty elegant flower love plant red valentine
\u{1F940}||wilted_flower|dying
\u{1F33A}||hibiscus|flower plant
\u{1F33B}||sunflower|flower outdoors plant sun
\u{1F33C}||blossom|buttercup dandelion flower plant
\u{1F337}||tulip|blossom flower growth plant
\u{1FABB}||hyacinth|bloom bluebonnet flower indigo lavender lilac lupine plant purple shrub snapdragon spring violet
\u{1F331}||seedling|plant sapling sprout young
\u{1FAB4}||potted_plant|decor grow house nurturing pot
\u{1F332}||evergreen_tree|christmas forest pine
\u{1F333}||deciduous_tree|forest green habitat shedding
\u{1F334}||palm_tree|beach plant tropical
\u{1F335}||cactus|desert drought nature plant
\u{1F33E}||ear_of_rice|sheaf grain grains plant
\u{1F33F}||herb|leaf plant
\u2618\uFE0F||shamrock|irish plant
\u{1F340}||four_leaf_clover|4 irish lucky plant
\u{1F341}||maple_leaf|falling
\u{1F342}||fallen_leaf|autumn fall falling
\u{1F343}||leaves|leaf fluttering in wind blow flutter
\u{1FAB9}||empty_nest|branch home nesting
\u{1FABA}||nest_with_eggs|bird branch egg nesting
\u{1F344}||mushroom|fungus toadstool
\u{1FABE}||leafless_tree|bare barren branches dead drought trunk winter wood`,`\u{1F347}||grapes|dionysus fruit grape
\u{1F348}||melon|cantaloupe fruit
\u{1F349}||watermelon|fruit
\u{1F34A}||mandarin orange tangerine|c citrus fruit nectarine vitamin
\u{1F34B}||lemon|citrus fruit sour
\u{1F34B}\u200D\u{1F7E9}||lime|acidity citrus cocktail fruit garnish key margarita mojito refreshing salsa sour tangy tequila tropical zest
\u{1F34C}||banana|fruit potassium
\u{1F34D}||pineapple|colada fruit pina tropical
\u{1F96D}||mango|food fruit tropical
\u{1F34E}||apple|red diet food fruit health ripe
\u{1F34F}||green_apple|fruit
\u{1F350}||pear|fruit
\u{1F351}||peach|fruit
\u{1F352}||cherries|berries cherry fruit red
\u{1F353}||strawberry|berry fruit
\u{1FAD0}||blueberries|berries berry bilberry blue blueberry food fruit
\u{1F95D}||kiwi_fruit kiwifruit|food
\u{1F345}||tomato|food fruit vegetable
\u{1FAD2}||olive|food
\u{1F965}||coconut|colada palm pina
\u{1F951}||avocado|food fruit
\u{1F346}||eggplant|aubergine vegetable
\u{1F954}||potato|food vegetable
\u{1F955}||carrot|food vegetable
\u{1F33D}||corn|ear of crops farm maize maze
\u{1F336}\uFE0F||hot_pepper|
\u{1FAD1}||bell_pepper|capsicum food vegetable
\u{1F952}||cucumber|food pickle vegetable
\u{1FADD}||pickle|brine condiment cucumber ferment gherkin relish trouble
\u{1F96C}||leafy_green|bok burgers cabbage choy kale lettuce salad
\u{1F966}||broccoli|cabbage wild
\u{1F9C4}||garlic|flavoring
\u{1F9C5}||onion|flavoring
\u{1F95C}||peanuts|food nut peanut vegetable
\u{1FAD8}||beans|food kidney legume small
\u{1F330}||chestnut|almond plant
\u{1FADA}||ginger_root|beer health herb natural spice
\u{1FADB}||pea_pod|beans beanstalk edamame legume soybean vegetable veggie
\u{1F344}\u200D\u{1F7EB}||brown_mushroom|food fungi fungus nature pizza portobello shiitake shroom spore sprout toppings truffle vegetable vegetarian veggie
\u{1FADC}||root_vegetable|beet food garden radish salad turnip vegetarian
\u{1F35E}||bread|carbs food grain loaf restaurant toast wheat
\u{1F950}||croissant|bread breakfast crescent food french roll
\u{1F956}||baguette_bread|food french
\u{1FAD3}||flatbread|arepa bread food gordita lavash naan pita
\u{1F968}||pretzel|convoluted twisted
\u{1F96F}||bagel|bakery bread breakfast schmear
\u{1F95E}||pancakes|breakfast crepe food hotcake pancake
\u{1F9C7}||waffle|breakfast indecisive iron
\u{1F9C0}||cheese cheese_wedge|
\u{1F356}||meat_on_bone|
\u{1F357}||poultry_leg|bone chicken drumstick hungry turkey
\u{1F969}||cut_of_meat|chop lambchop porkchop red steak
\u{1F953}||bacon|breakfast food meat
\u{1F354}||hamburger|burger eat fast food hungry
\u{1F35F}||fries|french fast food
\u{1F355}||pizza|cheese food hungry pepperoni slice
\u{1F32D}||hotdog|hot dog frankfurter sausage
\u{1F96A}||sandwich|bread
\u{1F32E}||taco|mexican
\u{1F32F}||burrito|mexican wrap
\u{1FAD4}||tamale|food mexican pamonha wrapped
\u{1F959}||stuffed_flatbread|falafel food gyro kebab
\u{1F9C6}||falafel|chickpea meatball
\u{1F95A}||egg|breakfast food
\u{1F373}||fried_egg cooking|breakfast easy fry frying over pan restaurant side sunny up
\u{1F958}||shallow_pan_of_food|casserole paella
\u{1F372}||stew|pot of food soup
\u{1FAD5}||fondue|cheese chocolate food melted pot ski
\u{1F963}||bowl_with_spoon|breakfast cereal congee oatmeal porridge
\u{1F957}||green_salad|food
\u{1F37F}||popcorn|corn movie pop
\u{1F9C8}||butter|dairy
\u{1F9C2}||salt|condiment flavor mad salty shaker taste upset
\u{1F96B}||canned_food|can
\u{1F371}||bento|box food
\u{1F358}||rice_cracker|food
\u{1F359}||rice_ball|japanese food
\u{1F35A}||rice|cooked food
\u{1F35B}||curry|rice food
\u{1F35C}||ramen|steaming bowl chopsticks food noodle pho soup
\u{1F35D}||spaghetti|food meatballs pasta restaurant
\u{1F360}||sweet_potato|roasted food
\u{1F362}||oden|food kebab restaurant seafood skewer stick
\u{1F363}||sushi|food
\u{1F364}||fried_shrimp|prawn tempura
\u{1F365}||fish_cake|with swirl food pastry restaurant
\u{1F96E}||moon_cake|autumn festival yuebing
\u{1F361}||dango|japanese dessert skewer stick sweet
\u{1F95F}||dumpling|empanada gyoza jiaozi pierogi potsticker
\u{1F960}||fortune_cookie|prophecy
\u{1F961}||takeout_box|chopsticks delivery food oyster pail
\u{1F366}||icecream|soft ice cream dessert food restaurant serve sweet
\u{1F367}||shaved_ice|dessert restaurant sweet
\u{1F368}||ice_cream|dessert food restaurant sweet
\u{1F369}||doughnut|breakfast dessert donut food sweet
\u{1F36A}||cookie|chip chocolate dessert sweet
\u{1F382}||birthday|cake bday celebration dessert happy pastry sweet
\u{1F370}||cake|shortcake dessert pastry slice sweet
\u{1F9C1}||cupcake|bakery dessert sprinkles sugar sweet treat
\u{1F967}||pie|apple filling fruit meat pastry pumpkin slice
\u{1F36B}||chocolate_bar|candy dessert halloween sweet tooth
\u{1F36C}||candy|cavities dessert halloween restaurant sweet tooth wrapper
\u{1F36D}||lollipop|candy dessert food restaurant sweet
\u{1F36E}||custard|dessert pudding sweet
\u{1F36F}||honey_pot|barrel bear food honeypot jar sweet
\u{1F37C}||baby_bottle|babies birth born drink infant milk newborn
\u{1F95B}||milk_glass glass_of_milk|drink
\u2615||coffee|hot beverage cafe caffeine chai drink morning steaming tea
\u{1FAD6}||teapot|brew drink food pot tea
\u{1F375}||tea|teacup without handle beverage cup drink oolong
\u{1F376}||sake|bar beverage bottle cup drink restaurant
\u{1F37E}||champagne|bottle with popping cork bar drink
\u{1F377}||wine_glass|alcohol bar beverage booze club drink drinking drinks restaurant
\u{1F378}||cocktail|glass alcohol bar booze club drink drinking drinks mad martini men
\u{1F379}||tropical_drink|alcohol bar booze club cocktail drinking drinks drunk mai party tai tropics
\u{1F37A}||beer|mug alcohol ale bar booze drink drinking drinks octoberfest oktoberfest pint stein summer
\u{1F37B}||beers|clinking beer mugs alcohol bar booze bottoms cheers clink drinking drinks
\u{1F942}||clinking_glasses|celebrate clink drink glass
\u{1F943}||tumbler_glass|liquor scotch shot whiskey whisky
\u{1FAD7}||pouring_liquid|accident drink empty glass oops pour spill water
\u{1F964}||cup_with_straw|drink juice malt soda soft water
\u{1F9CB}||bubble_tea|boba food milk pearl
\u{1F9C3}||beverage_box|juice straw sweet
\u{1F9C9}||mate mate_drink|
\u{1F9CA}||ice_cube|cold iceberg
\u{1F962}||chopsticks|hashi jeotgarak kuaizi
\u{1F37D}\uFE0F||plate_with_cutlery knife_fork_plate|and cooking dinner eat
\u{1F374}||fork_and_knife|breakfast breaky cooking cutlery delicious dinner eat feed food hungry lunch restaurant yum yummy
\u{1F944}||spoon|eat tableware
\u{1F52A}||hocho knife|kitchen chef cooking tool weapon
\u{1FAD9}||jar|condiment container empty nothing sauce store
\u{1F3FA}||amphora|aquarius cooking drink jug tool weapon zodiac`,`\u{1F30D}||earth_africa|globe showing europe world
\u{1F30E}||earth_americas|globe showing world
\u{1F30F}||earth_asia|globe showing australia world
\u{1F310}||globe_with_meridians|earth internet web world worldwide
\u{1F5FA}\uFE0F||world_map|
\u{1F5FE}||japan|map of
\u{1F9ED}||compass|direction magnetic navigation orienteering
\u{1F3D4}\uFE0F||mountain_snow snow_capped_mountain|cold
\u26F0\uFE0F||mountain|
\u{1F6D8}||landslide|avalanche danger disaster earthquake mountain mudslide rocks
\u{1F30B}||volcano|eruption mountain nature
\u{1F5FB}||mount_fuji|mountain nature
\u{1F3D5}\uFE0F||camping|
\u{1F3D6}\uFE0F||beach_umbrella beach_with_umbrella|
\u{1F3DC}\uFE0F||desert|
\u{1F3DD}\uFE0F||desert_island|
\u{1F3DE}\uFE0F||national_park|
\u{1F3DF}\uFE0F||stadium|
\u{1F3DB}\uFE0F||classical_building|
\u{1F3D7}\uFE0F||building_construction|crane
\u{1F9F1}||bricks|brick clay mortar wall
\u{1FAA8}||rock|boulder heavy solid stone tough
\u{1FAB5}||wood|log lumber timber
\u{1F6D6}||hut|home house roundhouse shelter yurt
\u{1F3D8}\uFE0F||houses house_buildings|
\u{1F3DA}\uFE0F||derelict_house derelict_house_building|home
\u{1F3E0}||house|building country heart home ranch settle simple suburban suburbia where
\u{1F3E1}||house_with_garden|building country heart home ranch settle simple suburban suburbia where
\u{1F3E2}||office|building city cubical job
\u{1F3E3}||post_office|japanese building
\u{1F3E4}||european_post_office|building
\u{1F3E5}||hospital|building doctor medicine
\u{1F3E6}||bank|building
\u{1F3E8}||hotel|building
\u{1F3E9}||love_hotel|building
\u{1F3EA}||convenience_store|24 building hours
\u{1F3EB}||school|building
\u{1F3EC}||department_store|building
\u{1F3ED}||factory|building
\u{1F3EF}||japanese_castle|building
\u{1F3F0}||european_castle|building
\u{1F492}||wedding|chapel hitched nuptials romance
\u{1F5FC}||tokyo_tower|
\u{1F5FD}||statue_of_liberty|new ny nyc york
\u26EA||church|christian bless chapel cross religion
\u{1F54C}||mosque|muslim islam masjid religion
\u{1F6D5}||hindu_temple|
\u{1F54D}||synagogue|jew jewish judaism religion temple
\u26E9\uFE0F||shinto_shrine|religion
\u{1F54B}||kaaba|muslim hajj islam religion umrah
\u26F2||fountain|
\u26FA||tent|camping
\u{1F301}||foggy|fog
\u{1F303}||night_with_stars|star
\u{1F3D9}\uFE0F||cityscape|city
\u{1F304}||sunrise_over_mountains|morning sun
\u{1F305}||sunrise|morning nature sun
\u{1F306}||city_sunset|cityscape at dusk building evening landscape sun
\u{1F307}||city_sunrise|sunset building dusk sun
\u{1F309}||bridge_at_night|
\u2668\uFE0F||hotsprings|hot springs steaming
\u{1F3A0}||carousel_horse|entertainment
\u{1F6DD}||playground_slide|amusement park play playing sliding theme
\u{1F3A1}||ferris_wheel|amusement park theme
\u{1F3A2}||roller_coaster|amusement park theme
\u{1F488}||barber|pole cut fresh haircut shave
\u{1F3AA}||circus_tent|
\u{1F682}||steam_locomotive|caboose engine railway train trains travel
\u{1F683}||railway_car|electric train tram travel trolleybus
\u{1F684}||bullettrain_side|high speed train railway shinkansen
\u{1F685}||bullettrain_front|bullet train high speed nose railway shinkansen travel
\u{1F686}||train2|train arrived choo railway
\u{1F687}||metro|subway travel
\u{1F688}||light_rail|arrived monorail railway
\u{1F689}||station|railway train
\u{1F68A}||tram|trolleybus
\u{1F69D}||monorail|vehicle
\u{1F69E}||mountain_railway|car trip
\u{1F68B}||train|tram car bus trolley trolleybus
\u{1F68C}||bus|school vehicle
\u{1F68D}||oncoming_bus|cars
\u{1F68E}||trolleybus|bus tram trolley
\u{1F690}||minibus|bus drive van vehicle
\u{1F691}||ambulance|emergency vehicle
\u{1F692}||fire_engine|truck
\u{1F693}||police_car|5 0 cops patrol
\u{1F694}||oncoming_police_car|
\u{1F695}||taxi|cab cabbie car drive vehicle yellow
\u{1F696}||oncoming_taxi|cab cabbie cars drove hail yellow
\u{1F697}||car red_car|automobile driving vehicle
\u{1F698}||oncoming_automobile|car cars drove vehicle
\u{1F699}||blue_car|sport utility vehicle drive recreational sportutility
\u{1F6FB}||pickup_truck|automobile car flatbed pick up transportation
\u{1F69A}||truck|delivery car drive vehicle
\u{1F69B}||articulated_lorry|car drive move semi truck vehicle
\u{1F69C}||tractor|vehicle
\u{1F3CE}\uFE0F||racing_car|zoom
\u{1F3CD}\uFE0F||motorcycle racing_motorcycle|
\u{1F6F5}||motor_scooter|
\u{1F9BD}||manual_wheelchair|accessibility
\u{1F9BC}||motorized_wheelchair|accessibility
\u{1F6FA}||auto_rickshaw|tuk
\u{1F6B2}||bike|bicycle class cycle cycling cyclist gang ride spin spinning
\u{1F6F4}||kick_scooter scooter|
\u{1F6F9}||skateboard|board skate skater wheels
\u{1F6FC}||roller_skate|blades skates sport
\u{1F68F}||busstop|bus stop
\u{1F6E3}\uFE0F||motorway|highway road
\u{1F6E4}\uFE0F||railway_track|train
\u{1F6E2}\uFE0F||oil_drum|
\u26FD||fuelpump|fuel pump diesel gas gasoline station
\u{1F6DE}||wheel|car circle tire turn vehicle
\u{1F6A8}||rotating_light|police car alarm alert beacon emergency revolving siren
\u{1F6A5}||traffic_light|horizontal intersection signal stop stoplight
\u{1F6A6}||vertical_traffic_light|drove intersection signal stop stoplight
\u{1F6D1}||stop_sign octagonal_sign|
\u{1F6A7}||construction|barrier
\u{1F6D9}||lighthouse|beacon enlightenment guidance hope light maritime navigation sea signal
\u2693||anchor|ship tool
\u{1F6DF}||ring_buoy|float life lifesaver preserver rescue safety save saver swim
\u26F5||boat sailboat|resort sailing sea yacht
\u{1F6F6}||canoe|boat
\u{1F6A4}||speedboat|billionaire boat lake luxury millionaire summer travel
\u{1F6F3}\uFE0F||passenger_ship|
\u26F4\uFE0F||ferry|boat passenger
\u{1F6E5}\uFE0F||motor_boat|motorboat
\u{1F6A2}||ship|boat passenger travel
\u2708\uFE0F||airplane|aeroplane fly flying jet plane travel
\u{1F6E9}\uFE0F||small_airplane|aeroplane plane
\u{1F6EB}||flight_departure airplane_departure|aeroplane check in departures plane
\u{1F6EC}||flight_arrival airplane_arriving|aeroplane arrivals landing plane
\u{1FA82}||parachute|hang glide parasail skydive
\u{1F4BA}||seat|chair
\u{1F681}||helicopter|copter roflcopter travel vehicle
\u{1F69F}||suspension_railway|
\u{1F6A0}||mountain_cableway|cable gondola lift ski
\u{1F6A1}||aerial_tramway|cable car gondola ropeway
\u{1F6F0}\uFE0F||artificial_satellite|space
\u{1F680}||rocket|launch rockets space travel
\u{1F6F8}||flying_saucer|ufo aliens extra terrestrial
\u{1F6CE}\uFE0F||bellhop_bell|hotel
\u{1F9F3}||luggage|bag packing roller suitcase travel
\u231B||hourglass|done sand time timer
\u23F3||hourglass_flowing_sand|not done hours timer waiting yolo
\u231A||watch|clock time
\u23F0||alarm_clock|hours hrs late time waiting
\u23F1\uFE0F||stopwatch|clock time
\u23F2\uFE0F||timer_clock|
\u{1F570}\uFE0F||mantelpiece_clock|time
\u{1F55B}||clock12|twelve oclock 12 00 clock time
\u{1F567}||clock1230|twelve thirty 12 30 clock time
\u{1F550}||clock1|one oclock 1 00 clock time
\u{1F55C}||clock130|one thirty 1 30 clock time
\u{1F551}||clock2|two oclock 2 00 clock time
\u{1F55D}||clock230|two thirty 2 30 clock time
\u{1F552}||clock3|three oclock 3 00 clock time
\u{1F55E}||clock330|three thirty 3 30 clock time
\u{1F553}||clock4|four oclock 4 00 clock time
\u{1F55F}||clock430|four thirty 30 4 clock time
\u{1F554}||clock5|five oclock 5 00 clock time
\u{1F560}||clock530|five thirty 30 5 clock time
\u{1F555}||clock6|six oclock 6 00 clock time
\u{1F561}||clock630|six thirty 30 6 clock
\u{1F556}||clock7|seven oclock 0 7 00 clock
\u{1F562}||clock730|seven thirty 30 7 clock
\u{1F557}||clock8|eight oclock 8 00 clock time
\u{1F563}||clock830|eight thirty 30 8 clock time
\u{1F558}||clock9|nine oclock 9 00 clock time
\u{1F564}||clock930|nine thirty 30 9 clock time
\u{1F559}||clock10|ten oclock 0 10 00 clock
\u{1F565}||clock1030|ten thirty 10 30 clock time
\u{1F55A}||clock11|eleven oclock 11 00 clock time
\u{1F566}||clock1130|eleven thirty 11 30 clock time
\u{1F311}||new_moon|dark space
\u{1F312}||waxing_crescent_moon|dreams space
\u{1F313}||first_quarter_moon|space
\u{1F314}||moon waxing_gibbous_moon|space
\u{1F315}||full_moon|space
\u{1F316}||waning_gibbous_moon|space
\u{1F317}||last_quarter_moon|space
\u{1F318}||waning_crescent_moon|space
\u{1F319}||crescent_moon|ramadan space
\u{1F31A}||new_moon_with_face|space
\u{1F31B}||first_quarter_moon_with_face|space
\u{1F31C}||last_quarter_moon_with_face|dreams
\u{1F321}\uFE0F||thermometer|weather
\u2600\uFE0F||sunny|sun bright rays space weather
\u{1F31D}||full_moon_with_face|bright
\u{1F31E}||sun_with_face|beach bright day heat shine sunny sunshine weather
\u{1FA90}||ringed_planet|saturn saturnine
\u2B50||star|astronomy medium stars white
\u{1F31F}||star2|glowing star glittery glow night shining sparkle win
\u{1F320}||stars|shooting star falling night space
\u{1F30C}||milky_way|space
\u2601\uFE0F||cloud|weather
\u26C5||partly_sunny|sun behind cloud cloudy weather
\u26C8\uFE0F||cloud_with_lightning_and_rain thunder_cloud_and_rain|thunderstorm
\u{1F324}\uFE0F||sun_behind_small_cloud mostly_sunny sun_small_cloud|weather
\u{1F325}\uFE0F||sun_behind_large_cloud barely_sunny sun_behind_cloud|weather
\u{1F326}\uFE0F||sun_behind_rain_cloud partly_sunny_rain|weather
\u{1F327}\uFE0F||cloud_with_rain rain_cloud|weather
\u{1F328}\uFE0F||cloud_with_snow snow_cloud|cold weather
\u{1F329}\uFE0F||cloud_with_lightning lightning lightning_cloud|weather
\u{1F32A}\uFE0F||tornado tornado_cloud|weather whirlwind
\u{1F32B}\uFE0F||fog|cloud weather
\u{1F32C}\uFE0F||wind_face wind_blowing_face|blow cloud
\u{1F300}||cyclone|dizzy hurricane twister typhoon weather
\u{1F308}||rainbow|gay genderqueer glbt glbtq lesbian lgbt lgbtq lgbtqia nature pride queer rain trans transgender weather
\u{1F302}||closed_umbrella|clothing rain
\u2602\uFE0F||open_umbrella|clothing rain
\u2614||umbrella umbrella_with_rain_drops|clothing drop weather
\u26F1\uFE0F||parasol_on_ground umbrella_on_ground|rain sun
\u26A1||zap|high voltage danger electric electricity lightning nature thunder thunderbolt
\u2744\uFE0F||snowflake|cold snow weather
\u2603\uFE0F||snowman_with_snow|cold man
\u26C4||snowman snowman_without_snow|cold man
\u2604\uFE0F||comet|space
\u{1FA8B}||meteor|apocalypse falling fireball gravity rock space star
\u{1F525}||fire|af burn flame hot lit litaf tool
\u{1F4A7}||droplet|cold comic drop nature sad sweat tear water weather
\u{1F30A}||ocean|water wave nature surf surfer surfing`,`\u{1F383}||jack_o_lantern|celebration halloween pumpkin
\u{1F384}||christmas_tree|celebration
\u{1F386}||fireworks|boom celebration entertainment yolo
\u{1F387}||sparkler|boom celebration fireworks sparkle
\u{1F9E8}||firecracker|dynamite explosive fire fireworks light pop popping spark
\u2728||sparkles|magic sparkle star
\u{1F388}||balloon|birthday celebrate celebration
\u{1F389}||tada|party popper awesome birthday celebrate celebration excited hooray woohoo
\u{1F38A}||confetti_ball|celebrate celebration party woohoo
\u{1F38B}||tanabata_tree|japanese banner celebration
\u{1F38D}||bamboo|pine decoration japanese celebration plant
\u{1F38E}||dolls|japanese celebration doll festival
\u{1F38F}||flags|carp streamer celebration
\u{1F390}||wind_chime|bell celebration
\u{1F391}||rice_scene|moon viewing ceremony celebration
\u{1F9E7}||red_envelope|gift good hongbao lai luck money see
\u{1F380}||ribbon|celebration
\u{1F381}||gift|wrapped birthday bow box celebration christmas present surprise
\u{1F397}\uFE0F||reminder_ribbon|celebration
\u{1F39F}\uFE0F||tickets admission_tickets|ticket
\u{1F3AB}||ticket|admission stub
\u{1F396}\uFE0F||medal_military medal|award celebration
\u{1F3C6}||trophy|champion champs prize slay sport victory win winning
\u{1F3C5}||medal_sports sports_medal|award gold winner
\u{1F947}||1st_place_medal first_place_medal|gold
\u{1F948}||2nd_place_medal second_place_medal|silver
\u{1F949}||3rd_place_medal third_place_medal|bronze
\u26BD||soccer|ball football futbol sport
\u26BE||baseball|ball sport
\u{1F94E}||softball|ball glove sports underarm
\u{1F3C0}||basketball|ball hoop sport
\u{1F3D0}||volleyball|ball game
\u{1F3C8}||football|american ball bowl sport super
\u{1F3C9}||rugby_football|ball sport
\u{1F3BE}||tennis|ball racquet sport
\u{1F94F}||flying_disc|ultimate
\u{1F3B3}||bowling|ball game sport strike
\u{1F3CF}||cricket_game cricket_bat_and_ball|
\u{1F3D1}||field_hockey field_hockey_stick_and_ball|game
\u{1F3D2}||ice_hockey ice_hockey_stick_and_puck|game
\u{1F94D}||lacrosse|ball goal sports stick
\u{1F3D3}||ping_pong table_tennis_paddle_and_ball|bat game pingpong
\u{1F3F8}||badminton badminton_racquet_and_shuttlecock|birdie game
\u{1F94A}||boxing_glove|
\u{1F94B}||martial_arts_uniform|judo karate taekwondo
\u{1F945}||goal_net|
\u26F3||golf|flag in hole sport
\u26F8\uFE0F||ice_skate|skating
\u{1F3A3}||fishing_pole_and_fish|entertainment sport
\u{1F93F}||diving_mask|scuba snorkeling
\u{1F3BD}||running_shirt_with_sash|athletics
\u{1F3BF}||ski|skis snow sport
\u{1F6F7}||sled|luge sledge sleigh snow toboggan
\u{1F94C}||curling_stone|game rock
\u{1F3AF}||dart|bullseye bull direct entertainment game hit target
\u{1FA80}||yo_yo yo-yo|fluctuate toy
\u{1FA81}||kite|fly soar
\u{1F52B}||gun|water pistol handgun revolver tool weapon
\u{1F3B1}||8ball|pool 8 ball billiard eight game
\u{1F52E}||crystal_ball|fairy fairytale fantasy fortune future magic tale tool
\u{1FA84}||magic_wand|magician witch wizard
\u{1F3AE}||video_game|controller entertainment
\u{1F579}\uFE0F||joystick|game video videogame
\u{1F3B0}||slot_machine|casino gamble gambling game slots
\u{1F3B2}||game_die|dice entertainment
\u{1F9E9}||jigsaw|puzzle piece clue interlocking
\u{1F9F8}||teddy_bear|plaything plush stuffed toy
\u{1FA85}||pinata|candy celebrate celebration cinco de festive mayo party pinada
\u{1FAA9}||mirror_ball|dance disco glitter party
\u{1FA86}||nesting_dolls|babooshka baboushka babushka doll matryoshka russia
\u2660\uFE0F||spades|spade suit card game
\u2665\uFE0F||hearts|heart suit card emotion game
\u2666\uFE0F||diamonds|diamond suit card game
\u2663\uFE0F||clubs|club suit card game
\u265F\uFE0F||chess_pawn|dupe expendable
\u{1F0CF}||black_joker|card game wildcard
\u{1F004}||mahjong|red dragon game
\u{1F3B4}||flower_playing_cards|japanese card game
\u{1F3AD}||performing_arts|actor actress art entertainment mask theater theatre thespian
\u{1F5BC}\uFE0F||framed_picture frame_with_picture|art museum painting
\u{1F3A8}||art|artist palette artsy arty colorful creative entertainment museum painter painting
\u{1F9F5}||thread|needle sewing spool string
\u{1FAA1}||sewing_needle|embroidery sew stitches sutures tailoring thread
\u{1F9F6}||yarn|ball crochet knit
\u{1FAA2}||knot|cord rope tangled tie twine twist`,`\u{1F453}||eyeglasses|glasses clothing eye eyewear
\u{1F576}\uFE0F||dark_sunglasses|eye eyewear glasses
\u{1F97D}||goggles|dive eye protection scuba swimming welding
\u{1F97C}||lab_coat|clothes doctor dr experiment jacket scientist white
\u{1F9BA}||safety_vest|emergency
\u{1F454}||necktie|clothing employed serious shirt tie
\u{1F455}||shirt tshirt|t blue casual clothes clothing collar dressed shopping weekend
\u{1F456}||jeans|blue casual clothes clothing denim dressed pants shopping trousers weekend
\u{1F9E3}||scarf|bundle cold neck up
\u{1F9E4}||gloves|hand
\u{1F9E5}||coat|brr bundle cold jacket up
\u{1F9E6}||socks|stocking
\u{1F457}||dress|clothes clothing dressed fancy shopping
\u{1F458}||kimono|clothing comfortable
\u{1F97B}||sari|clothing dress
\u{1FA71}||one_piece_swimsuit one-piece_swimsuit|bathing suit
\u{1FA72}||swim_brief briefs|bathing one piece suit swimsuit underwear
\u{1FA73}||shorts|bathing pants suit swimsuit underwear
\u{1F459}||bikini|bathing beach clothing pool suit swim
\u{1F45A}||womans_clothes|blouse clothing collar dress dressed lady shirt shopping woman
\u{1FAAD}||folding_hand_fan|clack clap cool cooling dance flirt flutter hot shy
\u{1F45B}||purse|clothes clothing coin dress fancy handbag shopping
\u{1F45C}||handbag|bag clothes clothing dress lady purse shopping
\u{1F45D}||pouch|clutch bag clothes clothing dress handbag purse
\u{1F6CD}\uFE0F||shopping shopping_bags|bag hotel
\u{1F392}||school_satchel|backpack backpacking bag bookbag education rucksack
\u{1FA74}||thong_sandal|beach flip flop sandals shoe thongs zori
\u{1F45E}||mans_shoe shoe|brown clothes clothing feet foot kick man shoes shopping
\u{1F45F}||athletic_shoe|running clothes clothing fast kick shoes shopping sneaker tennis
\u{1F97E}||hiking_boot|backpacking brown camping outdoors shoe
\u{1F97F}||flat_shoe womans_flat_shoe|ballet comfy flats slip on slipper
\u{1F460}||high_heel|heeled shoe clothes clothing dress fashion heels shoes shopping stiletto woman
\u{1F461}||sandal|womans clothing shoe woman
\u{1FA70}||ballet_shoes|dance
\u{1F462}||boot|womans clothes clothing dress shoe shoes shopping woman
\u{1FAAE}||hair_pick|afro comb groom
\u{1F451}||crown|clothing family king medieval queen royal royalty win
\u{1F452}||womans_hat|clothes clothing garden hats party woman
\u{1F3A9}||tophat|top hat clothes clothing fancy formal magic
\u{1F393}||mortar_board|graduation cap celebration clothing education hat scholar
\u{1F9E2}||billed_cap|baseball bent dad hat
\u{1FA96}||military_helmet|army soldier war warrior
\u26D1\uFE0F||rescue_worker_helmet helmet_with_white_cross|workers aid face hat
\u{1F4FF}||prayer_beads|clothing necklace religion
\u{1F484}||lipstick|cosmetics date makeup
\u{1F48D}||ring|diamond engaged engagement married romance shiny sparkling wedding
\u{1F48E}||gem|stone diamond engagement jewel money romance wedding
\u{1F507}||mute|muted speaker quiet silent sound
\u{1F508}||speaker|low volume soft sound
\u{1F509}||sound|speaker medium volume
\u{1F50A}||loud_sound|speaker high volume music
\u{1F4E2}||loudspeaker|address communication loud public sound
\u{1F4E3}||mega|megaphone cheering sound
\u{1F4EF}||postal_horn|post
\u{1F514}||bell|break church sound
\u{1F515}||no_bell|with slash forbidden mute not prohibited quiet silent sound
\u{1F3BC}||musical_score|music note
\u{1F3B5}||musical_note|music sound
\u{1F3B6}||notes|musical music note sound
\u{1F399}\uFE0F||studio_microphone|mic music
\u{1F39A}\uFE0F||level_slider|music
\u{1F39B}\uFE0F||control_knobs|music
\u{1F3A4}||microphone|karaoke mic music sing sound
\u{1F3A7}||headphones|headphone earbud sound
\u{1F4FB}||radio|entertainment tbt video
\u{1F3B7}||saxophone|instrument music sax
\u{1F3BA}||trumpet|instrument music
\u{1FA8A}||trombone|brass instrument jazz music sad slide
\u{1FA97}||accordion|box concertina instrument music squeeze squeezebox
\u{1F3B8}||guitar|instrument music strat
\u{1F3B9}||musical_keyboard|instrument music piano
\u{1F3BB}||violin|instrument music
\u{1FA95}||banjo|music stringed
\u{1F941}||drum drum_with_drumsticks|music
\u{1FA98}||long_drum|beat conga instrument rhythm
\u{1FA87}||maracas|cha dance instrument music party percussion rattle shake shaker
\u{1FA88}||flute|band fife flautist instrument marching music orchestra piccolo pipe recorder woodwind
\u{1FA89}||harp|cupid instrument love music orchestra
\u{1F4F1}||iphone|mobile phone cell communication telephone
\u{1F4F2}||calling|mobile phone with arrow build call cell communication receive telephone
\u260E\uFE0F||phone telephone|
\u{1F4DE}||telephone_receiver|communication phone voip
\u{1F4DF}||pager|communication
\u{1F4E0}||fax|machine communication
\u{1F50B}||battery|
\u{1FAAB}||low_battery|drained electronic energy power
\u{1F50C}||electric_plug|electricity
\u{1F4BB}||computer|laptop office pc personal
\u{1F5A5}\uFE0F||desktop_computer|monitor
\u{1F5A8}\uFE0F||printer|computer
\u2328\uFE0F||keyboard|computer
\u{1F5B1}\uFE0F||computer_mouse three_button_mouse|
\u{1F5B2}\uFE0F||trackball|computer
\u{1F4BD}||minidisc|computer disk minidisk optical
\u{1F4BE}||floppy_disk|computer
\u{1F4BF}||cd|optical disk blu ray computer dvd
\u{1F4C0}||dvd|blu ray cd computer disk optical
\u{1F9EE}||abacus|calculation calculator
\u{1F3A5}||movie_camera|bollywood cinema film hollywood record
\u{1F39E}\uFE0F||film_strip film_frames|cinema movie
\u{1F4FD}\uFE0F||film_projector|cinema movie video
\u{1F3AC}||clapper|board action movie
\u{1F4FA}||tv|television video
\u{1F4F7}||camera|photo selfie snap tbt trip video
\u{1F4F8}||camera_flash camera_with_flash|video
\u{1F4F9}||video_camera|camcorder tbt
\u{1F4FC}||vhs|videocassette old school tape vcr video
\u{1F50D}||mag|magnifying glass tilted left lab pointing science search tool
\u{1F50E}||mag_right|magnifying glass tilted contact lab pointing science search tool
\u{1F56F}\uFE0F||candle|light
\u{1F4A1}||bulb|light comic electric idea
\u{1F526}||flashlight|electric light tool torch
\u{1F3EE}||izakaya_lantern lantern|red paper bar light restaurant
\u{1FA94}||diya_lamp|light oil
\u{1F4D4}||notebook_with_decorative_cover|book decorated education school writing
\u{1F4D5}||closed_book|education
\u{1F4D6}||book open_book|education fantasy knowledge library novels reading
\u{1F4D7}||green_book|education fantasy library reading
\u{1F4D8}||blue_book|education fantasy library reading
\u{1F4D9}||orange_book|education fantasy library reading
\u{1F4DA}||books|book education fantasy knowledge library novels reading school study
\u{1F4D3}||notebook|
\u{1F4D2}||ledger|notebook
\u{1F4C3}||page_with_curl|document paper
\u{1F4DC}||scroll|paper
\u{1F4C4}||page_facing_up|document paper
\u{1F4F0}||newspaper|communication news paper
\u{1F5DE}\uFE0F||newspaper_roll rolled_up_newspaper|news paper
\u{1F4D1}||bookmark_tabs|mark marker
\u{1F516}||bookmark|mark
\u{1F3F7}\uFE0F||label|tag
\u{1FA99}||coin|dollar euro gold metal money rich silver treasure
\u{1F4B0}||moneybag|money bag bank bet billion cash cost dollar gold million paid paying pot rich win
\u{1FA8E}||treasure_chest|gem gold jewels loot money prize silver valuables wealth
\u{1F4B4}||yen|banknote bank bill currency money note
\u{1F4B5}||dollar|banknote bank bill currency money note
\u{1F4B6}||euro|banknote 100 bank bill currency money note rich
\u{1F4B7}||pound|banknote bank bill billion cash currency money note pounds
\u{1F4B8}||money_with_wings|bank banknote bill billion cash dollar fly million note pay
\u{1F4B3}||credit_card|bank cash charge money pay
\u{1F9FE}||receipt|accounting bookkeeping evidence invoice proof
\u{1F4B9}||chart|increasing with yen bank currency graph growth market money rise trend upward
\u2709\uFE0F||envelope|e mail email letter
\u{1F4E7}||e-mail email|letter
\u{1F4E8}||incoming_envelope|delivering e mail email letter receive sent
\u{1F4E9}||envelope_with_arrow|communication down e mail email letter outgoing send sent
\u{1F4E4}||outbox_tray|box email letter mail sent
\u{1F4E5}||inbox_tray|box email letter mail receive zero
\u{1F4E6}||package|box communication delivery parcel shipping
\u{1F4EB}||mailbox|closed with raised flag communication mail postbox
\u{1F4EA}||mailbox_closed|with lowered flag mail postbox
\u{1F4EC}||mailbox_with_mail|open raised flag postbox
\u{1F4ED}||mailbox_with_no_mail|open lowered flag postbox
\u{1F4EE}||postbox|mail mailbox
\u{1F5F3}\uFE0F||ballot_box ballot_box_with_ballot|
\u270F\uFE0F||pencil2|pencil
\u2712\uFE0F||black_nib|pen
\u{1F58B}\uFE0F||fountain_pen lower_left_fountain_pen|
\u{1F58A}\uFE0F||pen lower_left_ballpoint_pen|
\u{1F58C}\uFE0F||paintbrush lower_left_paintbrush|painting
\u{1F58D}\uFE0F||crayon lower_left_crayon|
\u{1F4DD}||memo pencil|communication media notes
\u{1FA8C}||eraser|correction delete drawing erase error mistake remove rub undo writing
\u{1F4BC}||briefcase|office
\u{1F4C1}||file_folder|
\u{1F4C2}||open_file_folder|
\u{1F5C2}\uFE0F||card_index_dividers|
\u{1F4C5}||date|calendar
\u{1F4C6}||calendar|tear off
\u{1F5D2}\uFE0F||spiral_notepad spiral_note_pad|
\u{1F5D3}\uFE0F||spiral_calendar spiral_calendar_pad|
\u{1F4C7}||card_index|old rolodex school
\u{1F4C8}||chart_with_upwards_trend|increasing data graph growth right up upward
\u{1F4C9}||chart_with_downwards_trend|decreasing data down downward graph negative
\u{1F4CA}||bar_chart|data graph
\u{1F4CB}||clipboard|do list notes
\u{1F4CC}||pushpin|collage pin
\u{1F4CD}||round_pushpin|location map pin
\u{1F4CE}||paperclip|
\u{1F587}\uFE0F||paperclips linked_paperclips|link paperclip
\u{1F4CF}||straight_ruler|angle edge math straightedge
\u{1F4D0}||triangular_ruler|angle math rule set slide triangle
\u2702\uFE0F||scissors|cut cutting paper tool
\u{1F5C3}\uFE0F||card_file_box|
\u{1F5C4}\uFE0F||file_cabinet|filing paper
\u{1F5D1}\uFE0F||wastebasket|can garbage trash waste
\u{1F512}||lock|locked closed private
\u{1F513}||unlock|unlocked cracked lock open
\u{1F50F}||lock_with_ink_pen|locked nib privacy
\u{1F510}||closed_lock_with_key|locked bike secure
\u{1F511}||key|keys lock major password unlock
\u{1F5DD}\uFE0F||old_key|clue lock
\u{1FA8D}||net_with_handle|catch collect mesh trap
\u{1F528}||hammer|home improvement repairs tool
\u{1FA93}||axe|ax chop hatchet split wood
\u26CF\uFE0F||pick|hammer mining tool
\u2692\uFE0F||hammer_and_pick|tool
\u{1F6E0}\uFE0F||hammer_and_wrench|spanner tool
\u{1F5E1}\uFE0F||dagger dagger_knife|weapon
\u2694\uFE0F||crossed_swords|weapon
\u{1F4A3}||bomb|boom comic dangerous explosion hot
\u{1FA83}||boomerang|rebound repercussion weapon
\u{1F3F9}||bow_and_arrow|sagittarius archer archery tool weapon zodiac
\u{1F6E1}\uFE0F||shield|weapon
\u{1FA9A}||carpentry_saw|carpenter cut lumber tool trim
\u{1F527}||wrench|home improvement spanner tool
\u{1FA9B}||screwdriver|flathead handy screw tool
\u{1F529}||nut_and_bolt|home improvement tool
\u2699\uFE0F||gear|cog cogwheel tool
\u{1F5DC}\uFE0F||clamp compression|compress tool vice
\u2696\uFE0F||balance_scale scales|libra justice tool weight zodiac
\u{1F9AF}||probing_cane|white accessibility blind
\u{1F517}||link|links
\u26D3\uFE0F\u200D\u{1F4A5}||broken_chain|break breaking cuffs freedom
\u26D3\uFE0F||chains|chain
\u{1FA9D}||hook|catch crook curve ensnare point selling
\u{1F9F0}||toolbox|box chest mechanic red tool
\u{1F9F2}||magnet|attraction horseshoe magnetic negative positive shape u
\u{1FA9C}||ladder|climb rung step
\u{1FA8F}||shovel|bury dig garden hole plant scoop snow spade
\u2697\uFE0F||alembic|chemistry tool
\u{1F9EA}||test_tube|chemist chemistry experiment lab science
\u{1F9EB}||petri_dish|bacteria biologist biology culture lab
\u{1F9EC}||dna|biologist evolution gene genetics life
\u{1F52C}||microscope|experiment lab science tool
\u{1F52D}||telescope|contact extraterrestrial science tool
\u{1F4E1}||satellite satellite_antenna|aliens contact dish science
\u{1F489}||syringe|doctor flu medicine needle shot sick tool vaccination
\u{1FA78}||drop_of_blood|bleed donation injury medicine menstruation
\u{1F48A}||pill|doctor drugs medicated medicine pills sick vitamin
\u{1FA79}||adhesive_bandage|
\u{1FA7C}||crutch|aid cane disability help hurt injured mobility stick
\u{1FA7A}||stethoscope|doctor heart medicine
\u{1FA7B}||x_ray x-ray|bones doctor medical skeleton skull xray
\u{1F6AA}||door|back closet front
\u{1F6D7}||elevator|accessibility hoist lift
\u{1FA9E}||mirror|makeup reflection reflector speculum
\u{1FA9F}||window|air frame fresh opening transparent view
\u{1F6CF}\uFE0F||bed|hotel sleep
\u{1F6CB}\uFE0F||couch_and_lamp|hotel
\u{1FA91}||chair|seat sit
\u{1F6BD}||toilet|bathroom
\u{1FAA0}||plunger|cup force plumber poop suction toilet
\u{1F6BF}||shower|water
\u{1F6C1}||bathtub|bath
\u{1FAA4}||mouse_trap|bait cheese lure mousetrap snare
\u{1FA92}||razor|sharp shave
\u{1F9F4}||lotion_bottle|moisturizer shampoo sunscreen
\u{1F9F7}||safety_pin|diaper punk rock
\u{1F9F9}||broom|cleaning sweeping witch
\u{1F9FA}||basket|farming laundry picnic
\u{1F9FB}||roll_of_paper|toilet towels
\u{1FAA3}||bucket|cask pail vat
\u{1F9FC}||soap|bar bathing clean cleaning lather soapdish
\u{1FAE7}||bubbles|bubble burp clean floating pearl soap underwater
\u{1FAA5}||toothbrush|bathroom brush clean dental hygiene teeth toiletry
\u{1F9FD}||sponge|absorbing cleaning porous soak
\u{1F9EF}||fire_extinguisher|extinguish quench
\u{1F6D2}||shopping_cart shopping_trolley|
\u{1F6AC}||smoking|cigarette
\u26B0\uFE0F||coffin|dead death vampire
\u{1FAA6}||headstone|cemetery dead grave graveyard memorial rip tomb tombstone
\u26B1\uFE0F||funeral_urn|ashes death
\u{1F9FF}||nazar_amulet|bead blue charm evil eye talisman
\u{1FAAC}||hamsa|fatima mary miriam amulet fortune guide hand palm protect protection
\u{1F5FF}||moyai|moai face statue stoneface travel
\u{1FAA7}||placard|card demonstration notice picket plaque protest sign
\u{1FAAA}||identification_card|id credentials document license security`,`\u{1F3E7}||atm|sign automated bank cash money teller
\u{1F6AE}||put_litter_in_its_place|bin sign litterbin
\u{1F6B0}||potable_water|drinking
\u267F||wheelchair|symbol access handicap
\u{1F6B9}||mens|room wc bathroom lavatory man restroom toilet
\u{1F6BA}||womens|room wc bathroom lavatory restroom toilet woman
\u{1F6BB}||restroom|wc bathroom lavatory toilet
\u{1F6BC}||baby_symbol|changing
\u{1F6BE}||wc|water closet bathroom lavatory restroom toilet
\u{1F6C2}||passport_control|
\u{1F6C3}||customs|packing
\u{1F6C4}||baggage_claim|arrived bags case checked journey packing plane ready travel trip
\u{1F6C5}||left_luggage|baggage case locker
\u26A0\uFE0F||warning|caution
\u{1F6B8}||children_crossing|child pedestrian traffic
\u26D4||no_entry|do fail forbidden not pass prohibited traffic
\u{1F6AB}||no_entry_sign|prohibited forbidden not smoke
\u{1F6B3}||no_bicycles|bicycle bike forbidden not prohibited
\u{1F6AD}||no_smoking|forbidden not prohibited smoke
\u{1F6AF}||do_not_litter|no littering forbidden prohibited
\u{1F6B1}||non-potable_water|dry drinking prohibited
\u{1F6B7}||no_pedestrians|forbidden not pedestrian prohibited
\u{1F4F5}||no_mobile_phones|cell forbidden not phone prohibited telephone
\u{1F51E}||underage|no one under eighteen 18 age forbidden not prohibited restriction
\u2622\uFE0F||radioactive radioactive_sign|
\u2623\uFE0F||biohazard biohazard_sign|
\u2B06\uFE0F||arrow_up|cardinal direction north
\u2197\uFE0F||arrow_upper_right|up direction intercardinal northeast
\u27A1\uFE0F||arrow_right|cardinal direction east
\u2198\uFE0F||arrow_lower_right|down direction intercardinal southeast
\u2B07\uFE0F||arrow_down|cardinal direction south
\u2199\uFE0F||arrow_lower_left|down direction intercardinal southwest
\u2B05\uFE0F||arrow_left|cardinal direction west
\u2196\uFE0F||arrow_upper_left|up direction intercardinal northwest
\u2195\uFE0F||arrow_up_down|
\u2194\uFE0F||left_right_arrow|
\u21A9\uFE0F||leftwards_arrow_with_hook|right curving left
\u21AA\uFE0F||arrow_right_hook|left curving
\u2934\uFE0F||arrow_heading_up|right curving
\u2935\uFE0F||arrow_heading_down|right curving
\u{1F503}||arrows_clockwise|vertical arrow refresh reload
\u{1F504}||arrows_counterclockwise|button again anticlockwise arrow deja refresh rewindershins vu
\u{1F519}||back|arrow
\u{1F51A}||end|arrow
\u{1F51B}||on|arrow mark
\u{1F51C}||soon|arrow brb omw
\u{1F51D}||top|arrow homie up
\u{1F6D0}||place_of_worship|pray religion
\u269B\uFE0F||atom_symbol|atheist
\u{1F549}\uFE0F||om om_symbol|hindu religion
\u2721\uFE0F||star_of_david|jew jewish judaism religion
\u2638\uFE0F||wheel_of_dharma|buddhist religion
\u262F\uFE0F||yin_yang|difficult lives religion tao taoist total yinyang
\u271D\uFE0F||latin_cross|christian christ religion
\u2626\uFE0F||orthodox_cross|christian religion
\u262A\uFE0F||star_and_crescent|muslim islam ramadan religion
\u262E\uFE0F||peace_symbol|healing peaceful
\u{1F54E}||menorah menorah_with_nine_branches|candelabrum candlestick hanukkah jewish judaism religion
\u{1F52F}||six_pointed_star|dotted fortune jewish judaism
\u{1FAAF}||khanda|deg fateh khalsa sikh sikhism tegh religion
\u2648||aries|horoscope ram zodiac
\u2649||taurus|bull horoscope ox zodiac
\u264A||gemini|horoscope twins zodiac
\u264B||cancer|crab horoscope zodiac
\u264C||leo|horoscope lion zodiac
\u264D||virgo|horoscope zodiac
\u264E||libra|balance horoscope justice scales zodiac
\u264F||scorpius|scorpio horoscope scorpion zodiac
\u2650||sagittarius|archer horoscope zodiac
\u2651||capricorn|goat horoscope zodiac
\u2652||aquarius|bearer horoscope water zodiac
\u2653||pisces|fish horoscope zodiac
\u26CE||ophiuchus|bearer serpent snake zodiac
\u{1F500}||twisted_rightwards_arrows|shuffle tracks button arrow crossed
\u{1F501}||repeat|button arrow clockwise
\u{1F502}||repeat_one|single button arrow clockwise once
\u25B6\uFE0F||arrow_forward|play button right triangle
\u23E9||fast_forward|button arrow double
\u23ED\uFE0F||next_track_button black_right_pointing_double_triangle_with_vertical_bar|arrow scene
\u23EF\uFE0F||play_or_pause_button black_right_pointing_triangle_with_double_vertical_bar|arrow
\u25C0\uFE0F||arrow_backward|reverse button left triangle
\u23EA||rewind|fast reverse button arrow double
\u23EE\uFE0F||previous_track_button black_left_pointing_double_triangle_with_vertical_bar|last arrow scene
\u{1F53C}||arrow_up_small|upwards button red
\u23EB||arrow_double_up|fast button
\u{1F53D}||arrow_down_small|downwards button red
\u23EC||arrow_double_down|fast button
\u23F8\uFE0F||pause_button double_vertical_bar|
\u23F9\uFE0F||stop_button black_square_for_stop|
\u23FA\uFE0F||record_button black_circle_for_record|
\u23CF\uFE0F||eject_button eject|
\u{1F3A6}||cinema|camera film movie
\u{1F505}||low_brightness|dim button
\u{1F506}||high_brightness|bright button light
\u{1F4F6}||signal_strength|antenna bars bar cell communication mobile phone telephone
\u{1F6DC}||wireless|broadband computer connectivity hotspot internet network router smartphone wi fi wifi wlan
\u{1F4F3}||vibration_mode|cell communication mobile phone telephone
\u{1F4F4}||mobile_phone_off|cell telephone
\u2640\uFE0F||female_sign|woman
\u2642\uFE0F||male_sign|man
\u26A7\uFE0F||transgender_symbol|
\u2716\uFE0F||heavy_multiplication_x|multiply cancel sign
\u2795||heavy_plus_sign|
\u2796||heavy_minus_sign|math
\u2797||heavy_division_sign|divide math
\u{1F7F0}||heavy_equals_sign|answer equal equality math
\u267E\uFE0F||infinity|forever unbounded universal
\u203C\uFE0F||bangbang|double exclamation mark punctuation
\u2049\uFE0F||interrobang|exclamation question mark punctuation
\u2753||question|red mark punctuation
\u2754||grey_question|white mark outlined punctuation
\u2755||grey_exclamation|white mark bang outlined punctuation
\u2757||exclamation heavy_exclamation_mark|red bang punctuation
\u3030\uFE0F||wavy_dash|punctuation
\u{1F4B1}||currency_exchange|bank money
\u{1F4B2}||heavy_dollar_sign|billion cash charge currency million money pay
\u2695\uFE0F||medical_symbol staff_of_aesculapius|medicine
\u267B\uFE0F||recycle|recycling symbol
\u269C\uFE0F||fleur_de_lis|knights
\u{1F531}||trident|emblem anchor poseidon ship tool
\u{1F4DB}||name_badge|
\u{1F530}||beginner|japanese symbol for chevron green leaf tool yellow
\u2B55||o|hollow red circle heavy large
\u2705||white_check_mark|button checked checkmark complete completed done fixed tick
\u2611\uFE0F||ballot_box_with_check|checked done off tick
\u2714\uFE0F||heavy_check_mark|checked checkmark done tick
\u274C||x|cross mark cancel multiplication multiply
\u274E||negative_squared_cross_mark|button multiplication multiply square x
\u27B0||curly_loop|curl
\u27BF||loop|double curly curl
\u303D\uFE0F||part_alternation_mark|
\u2733\uFE0F||eight_spoked_asterisk|
\u2734\uFE0F||eight_pointed_black_star|
\u2747\uFE0F||sparkle|
\xA9\uFE0F||copyright|c
\xAE\uFE0F||registered|r
\u2122\uFE0F||tm|trade mark trademark
\u{1FADF}||splatter|drip holi ink liquid mess paint spill stain
#\uFE0F\u20E3||hash|keycap
*\uFE0F\u20E3||asterisk keycap_star|
0\uFE0F\u20E3||zero|keycap 0
1\uFE0F\u20E3||one|keycap 1
2\uFE0F\u20E3||two|keycap 2
3\uFE0F\u20E3||three|keycap 3
4\uFE0F\u20E3||four|keycap 4
5\uFE0F\u20E3||five|keycap 5
6\uFE0F\u20E3||six|keycap 6
7\uFE0F\u20E3||seven|keycap 7
8\uFE0F\u20E3||eight|keycap 8
9\uFE0F\u20E3||nine|keycap 9
\u{1F51F}||keycap_ten|10
\u{1F520}||capital_abcd|input latin uppercase letters
\u{1F521}||abcd|input latin lowercase letters
\u{1F522}||1234|input numbers
\u{1F523}||symbols|input
\u{1F524}||abc|input latin letters alphabet
\u{1F170}\uFE0F||a|button blood type
\u{1F18E}||ab|button blood type
\u{1F171}\uFE0F||b|button blood type
\u{1F191}||cl|button
\u{1F192}||cool|button
\u{1F193}||free|button
\u2139\uFE0F||information_source|i
\u{1F194}||id|button identity
\u24C2\uFE0F||m|circled circle
\u{1F195}||new|button
\u{1F196}||ng|button
\u{1F17E}\uFE0F||o2|o button blood type
\u{1F197}||ok|button okay
\u{1F17F}\uFE0F||parking|p button
\u{1F198}||sos|button help
\u{1F199}||up|button mark
\u{1F19A}||vs|button versus
\u{1F201}||koko|japanese here button katakana
\u{1F202}\uFE0F||sa|japanese service charge button katakana
\u{1F237}\uFE0F||u6708|japanese monthly amount button ideograph
\u{1F236}||u6709|japanese not free of charge button ideograph
\u{1F22F}||u6307|japanese reserved button ideograph
\u{1F250}||ideograph_advantage|japanese bargain button
\u{1F239}||u5272|japanese discount button ideograph
\u{1F21A}||u7121|japanese free of charge button ideograph
\u{1F232}||u7981|japanese prohibited button ideograph
\u{1F251}||accept|japanese acceptable button ideograph
\u{1F238}||u7533|japanese application button ideograph
\u{1F234}||u5408|japanese passing grade button ideograph
\u{1F233}||u7a7a|japanese vacancy button ideograph
\u3297\uFE0F||congratulations|japanese button ideograph
\u3299\uFE0F||secret|japanese button ideograph
\u{1F23A}||u55b6|japanese open for business button ideograph
\u{1F235}||u6e80|japanese no vacancy button ideograph
\u{1F534}||red_circle|geometric
\u{1F7E0}||orange_circle large_orange_circle|
\u{1F7E1}||yellow_circle large_yellow_circle|
\u{1F7E2}||green_circle large_green_circle|
\u{1F535}||large_blue_circle|geometric
\u{1F7E3}||purple_circle large_purple_circle|
\u{1F7E4}||brown_circle large_brown_circle|
\u26AB||black_circle|geometric
\u26AA||white_circle|geometric
\u{1F7E5}||red_square large_red_square|card penalty
\u{1F7E7}||orange_square large_orange_square|
\u{1F7E8}||yellow_square large_yellow_square|card penalty
\u{1F7E9}||green_square large_green_square|
\u{1F7E6}||blue_square large_blue_square|
\u{1F7EA}||purple_square large_purple_square|
\u{1F7EB}||brown_square large_brown_square|
\u2B1B||black_large_square|geometric
\u2B1C||white_large_square|geometric
\u25FC\uFE0F||black_medium_square|geometric
\u25FB\uFE0F||white_medium_square|geometric
\u25FE||black_medium_small_square|geometric
\u25FD||white_medium_small_square|geometric
\u25AA\uFE0F||black_small_square|geometric
\u25AB\uFE0F||white_small_square|geometric
\u{1F536}||large_orange_diamond|geometric
\u{1F537}||large_blue_diamond|geometric
\u{1F538}||small_orange_diamond|geometric
\u{1F539}||small_blue_diamond|geometric
\u{1F53A}||small_red_triangle|pointed up geometric
\u{1F53B}||small_red_triangle_down|pointed geometric
\u{1F4A0}||diamond_shape_with_a_dot_inside|comic geometric
\u{1F518}||radio_button|geometric
\u{1F533}||white_square_button|geometric outlined
\u{1F532}||black_square_button|geometric`,`\u{1F3C1}||checkered_flag|chequered finish flags game race racing sport win
\u{1F6A9}||triangular_flag_on_post|construction golf
\u{1F38C}||crossed_flags|japanese celebration cross
\u{1F3F4}||black_flag waving_black_flag|
\u{1F3F3}\uFE0F||white_flag waving_white_flag|
\u{1F3F3}\uFE0F\u200D\u{1F308}||rainbow_flag rainbow-flag|bisexual gay genderqueer glbt glbtq lesbian lgbt lgbtq lgbtqia pride queer trans transgender
\u{1F3F3}\uFE0F\u200D\u26A7\uFE0F||transgender_flag|blue light pink white
\u{1F3F4}\u200D\u2620\uFE0F||pirate_flag|jolly roger plunder treasure
\u{1F1E6}\u{1F1E8}||ascension_island flag-ac|
\u{1F1E6}\u{1F1E9}||andorra flag-ad|
\u{1F1E6}\u{1F1EA}||united_arab_emirates flag-ae|
\u{1F1E6}\u{1F1EB}||afghanistan flag-af|
\u{1F1E6}\u{1F1EC}||antigua_barbuda flag-ag|
\u{1F1E6}\u{1F1EE}||anguilla flag-ai|
\u{1F1E6}\u{1F1F1}||albania flag-al|
\u{1F1E6}\u{1F1F2}||armenia flag-am|
\u{1F1E6}\u{1F1F4}||angola flag-ao|
\u{1F1E6}\u{1F1F6}||antarctica flag-aq|
\u{1F1E6}\u{1F1F7}||argentina flag-ar|
\u{1F1E6}\u{1F1F8}||american_samoa flag-as|
\u{1F1E6}\u{1F1F9}||austria flag-at|
\u{1F1E6}\u{1F1FA}||australia flag-au|
\u{1F1E6}\u{1F1FC}||aruba flag-aw|
\u{1F1E6}\u{1F1FD}||aland_islands flag-ax|
\u{1F1E6}\u{1F1FF}||azerbaijan flag-az|
\u{1F1E7}\u{1F1E6}||bosnia_herzegovina flag-ba|
\u{1F1E7}\u{1F1E7}||barbados flag-bb|
\u{1F1E7}\u{1F1E9}||bangladesh flag-bd|
\u{1F1E7}\u{1F1EA}||belgium flag-be|
\u{1F1E7}\u{1F1EB}||burkina_faso flag-bf|
\u{1F1E7}\u{1F1EC}||bulgaria flag-bg|
\u{1F1E7}\u{1F1ED}||bahrain flag-bh|
\u{1F1E7}\u{1F1EE}||burundi flag-bi|
\u{1F1E7}\u{1F1EF}||benin flag-bj|
\u{1F1E7}\u{1F1F1}||st_barthelemy flag-bl|
\u{1F1E7}\u{1F1F2}||bermuda flag-bm|
\u{1F1E7}\u{1F1F3}||brunei flag-bn|
\u{1F1E7}\u{1F1F4}||bolivia flag-bo|
\u{1F1E7}\u{1F1F6}||caribbean_netherlands flag-bq|
\u{1F1E7}\u{1F1F7}||brazil flag-br|
\u{1F1E7}\u{1F1F8}||bahamas flag-bs|
\u{1F1E7}\u{1F1F9}||bhutan flag-bt|
\u{1F1E7}\u{1F1FB}||bouvet_island flag-bv|
\u{1F1E7}\u{1F1FC}||botswana flag-bw|
\u{1F1E7}\u{1F1FE}||belarus flag-by|
\u{1F1E7}\u{1F1FF}||belize flag-bz|
\u{1F1E8}\u{1F1E6}||canada flag-ca|
\u{1F1E8}\u{1F1E8}||cocos_islands flag-cc|keeling
\u{1F1E8}\u{1F1E9}||congo_kinshasa flag-cd|
\u{1F1E8}\u{1F1EB}||central_african_republic flag-cf|
\u{1F1E8}\u{1F1EC}||congo_brazzaville flag-cg|
\u{1F1E8}\u{1F1ED}||switzerland flag-ch|
\u{1F1E8}\u{1F1EE}||cote_divoire flag-ci|
\u{1F1E8}\u{1F1F0}||cook_islands flag-ck|
\u{1F1E8}\u{1F1F1}||chile flag-cl|
\u{1F1E8}\u{1F1F2}||cameroon flag-cm|
\u{1F1E8}\u{1F1F3}||cn flag-cn|china
\u{1F1E8}\u{1F1F4}||colombia flag-co|
\u{1F1E8}\u{1F1F5}||clipperton_island flag-cp|
\u{1F1E8}\u{1F1F6}||flag-sark|cq
\u{1F1E8}\u{1F1F7}||costa_rica flag-cr|
\u{1F1E8}\u{1F1FA}||cuba flag-cu|
\u{1F1E8}\u{1F1FB}||cape_verde flag-cv|
\u{1F1E8}\u{1F1FC}||curacao flag-cw|
\u{1F1E8}\u{1F1FD}||christmas_island flag-cx|
\u{1F1E8}\u{1F1FE}||cyprus flag-cy|
\u{1F1E8}\u{1F1FF}||czech_republic flag-cz|czechia
\u{1F1E9}\u{1F1EA}||de flag-de|germany
\u{1F1E9}\u{1F1EC}||diego_garcia flag-dg|
\u{1F1E9}\u{1F1EF}||djibouti flag-dj|
\u{1F1E9}\u{1F1F0}||denmark flag-dk|
\u{1F1E9}\u{1F1F2}||dominica flag-dm|
\u{1F1E9}\u{1F1F4}||dominican_republic flag-do|
\u{1F1E9}\u{1F1FF}||algeria flag-dz|
\u{1F1EA}\u{1F1E6}||ceuta_melilla flag-ea|
\u{1F1EA}\u{1F1E8}||ecuador flag-ec|
\u{1F1EA}\u{1F1EA}||estonia flag-ee|
\u{1F1EA}\u{1F1EC}||egypt flag-eg|
\u{1F1EA}\u{1F1ED}||western_sahara flag-eh|
\u{1F1EA}\u{1F1F7}||eritrea flag-er|
\u{1F1EA}\u{1F1F8}||es flag-es|spain
\u{1F1EA}\u{1F1F9}||ethiopia flag-et|
\u{1F1EA}\u{1F1FA}||eu european_union flag-eu|
\u{1F1EB}\u{1F1EE}||finland flag-fi|
\u{1F1EB}\u{1F1EF}||fiji flag-fj|
\u{1F1EB}\u{1F1F0}||falkland_islands flag-fk|
\u{1F1EB}\u{1F1F2}||micronesia flag-fm|
\u{1F1EB}\u{1F1F4}||faroe_islands flag-fo|
\u{1F1EB}\u{1F1F7}||fr flag-fr|france
\u{1F1EC}\u{1F1E6}||gabon flag-ga|
\u{1F1EC}\u{1F1E7}||gb uk flag-gb|united kingdom
\u{1F1EC}\u{1F1E9}||grenada flag-gd|
\u{1F1EC}\u{1F1EA}||georgia flag-ge|
\u{1F1EC}\u{1F1EB}||french_guiana flag-gf|
\u{1F1EC}\u{1F1EC}||guernsey flag-gg|
\u{1F1EC}\u{1F1ED}||ghana flag-gh|
\u{1F1EC}\u{1F1EE}||gibraltar flag-gi|
\u{1F1EC}\u{1F1F1}||greenland flag-gl|
\u{1F1EC}\u{1F1F2}||gambia flag-gm|
\u{1F1EC}\u{1F1F3}||guinea flag-gn|
\u{1F1EC}\u{1F1F5}||guadeloupe flag-gp|
\u{1F1EC}\u{1F1F6}||equatorial_guinea flag-gq|
\u{1F1EC}\u{1F1F7}||greece flag-gr|
\u{1F1EC}\u{1F1F8}||south_georgia_south_sandwich_islands flag-gs|
\u{1F1EC}\u{1F1F9}||guatemala flag-gt|
\u{1F1EC}\u{1F1FA}||guam flag-gu|
\u{1F1EC}\u{1F1FC}||guinea_bissau flag-gw|
\u{1F1EC}\u{1F1FE}||guyana flag-gy|
\u{1F1ED}\u{1F1F0}||hong_kong flag-hk|sar china
\u{1F1ED}\u{1F1F2}||heard_mcdonald_islands flag-hm|island
\u{1F1ED}\u{1F1F3}||honduras flag-hn|
\u{1F1ED}\u{1F1F7}||croatia flag-hr|
\u{1F1ED}\u{1F1F9}||haiti flag-ht|
\u{1F1ED}\u{1F1FA}||hungary flag-hu|
\u{1F1EE}\u{1F1E8}||canary_islands flag-ic|
\u{1F1EE}\u{1F1E9}||indonesia flag-id|
\u{1F1EE}\u{1F1EA}||ireland flag-ie|
\u{1F1EE}\u{1F1F1}||israel flag-il|
\u{1F1EE}\u{1F1F2}||isle_of_man flag-im|
\u{1F1EE}\u{1F1F3}||india flag-in|
\u{1F1EE}\u{1F1F4}||british_indian_ocean_territory flag-io|
\u{1F1EE}\u{1F1F6}||iraq flag-iq|
\u{1F1EE}\u{1F1F7}||iran flag-ir|
\u{1F1EE}\u{1F1F8}||iceland flag-is|
\u{1F1EE}\u{1F1F9}||it flag-it|italy
\u{1F1EF}\u{1F1EA}||jersey flag-je|
\u{1F1EF}\u{1F1F2}||jamaica flag-jm|
\u{1F1EF}\u{1F1F4}||jordan flag-jo|
\u{1F1EF}\u{1F1F5}||jp flag-jp|japan
\u{1F1F0}\u{1F1EA}||kenya flag-ke|
\u{1F1F0}\u{1F1EC}||kyrgyzstan flag-kg|
\u{1F1F0}\u{1F1ED}||cambodia flag-kh|
\u{1F1F0}\u{1F1EE}||kiribati flag-ki|
\u{1F1F0}\u{1F1F2}||comoros flag-km|
\u{1F1F0}\u{1F1F3}||st_kitts_nevis flag-kn|
\u{1F1F0}\u{1F1F5}||north_korea flag-kp|
\u{1F1F0}\u{1F1F7}||kr flag-kr|south korea
\u{1F1F0}\u{1F1FC}||kuwait flag-kw|
\u{1F1F0}\u{1F1FE}||cayman_islands flag-ky|
\u{1F1F0}\u{1F1FF}||kazakhstan flag-kz|
\u{1F1F1}\u{1F1E6}||laos flag-la|
\u{1F1F1}\u{1F1E7}||lebanon flag-lb|
\u{1F1F1}\u{1F1E8}||st_lucia flag-lc|
\u{1F1F1}\u{1F1EE}||liechtenstein flag-li|
\u{1F1F1}\u{1F1F0}||sri_lanka flag-lk|
\u{1F1F1}\u{1F1F7}||liberia flag-lr|
\u{1F1F1}\u{1F1F8}||lesotho flag-ls|
\u{1F1F1}\u{1F1F9}||lithuania flag-lt|
\u{1F1F1}\u{1F1FA}||luxembourg flag-lu|
\u{1F1F1}\u{1F1FB}||latvia flag-lv|
\u{1F1F1}\u{1F1FE}||libya flag-ly|
\u{1F1F2}\u{1F1E6}||morocco flag-ma|
\u{1F1F2}\u{1F1E8}||monaco flag-mc|
\u{1F1F2}\u{1F1E9}||moldova flag-md|
\u{1F1F2}\u{1F1EA}||montenegro flag-me|
\u{1F1F2}\u{1F1EB}||st_martin flag-mf|
\u{1F1F2}\u{1F1EC}||madagascar flag-mg|
\u{1F1F2}\u{1F1ED}||marshall_islands flag-mh|
\u{1F1F2}\u{1F1F0}||macedonia flag-mk|north
\u{1F1F2}\u{1F1F1}||mali flag-ml|
\u{1F1F2}\u{1F1F2}||myanmar flag-mm|burma
\u{1F1F2}\u{1F1F3}||mongolia flag-mn|
\u{1F1F2}\u{1F1F4}||macau flag-mo|macao sar china
\u{1F1F2}\u{1F1F5}||northern_mariana_islands flag-mp|
\u{1F1F2}\u{1F1F6}||martinique flag-mq|
\u{1F1F2}\u{1F1F7}||mauritania flag-mr|
\u{1F1F2}\u{1F1F8}||montserrat flag-ms|
\u{1F1F2}\u{1F1F9}||malta flag-mt|
\u{1F1F2}\u{1F1FA}||mauritius flag-mu|
\u{1F1F2}\u{1F1FB}||maldives flag-mv|
\u{1F1F2}\u{1F1FC}||malawi flag-mw|
\u{1F1F2}\u{1F1FD}||mexico flag-mx|
\u{1F1F2}\u{1F1FE}||malaysia flag-my|
\u{1F1F2}\u{1F1FF}||mozambique flag-mz|
\u{1F1F3}\u{1F1E6}||namibia flag-na|
\u{1F1F3}\u{1F1E8}||new_caledonia flag-nc|
\u{1F1F3}\u{1F1EA}||niger flag-ne|
\u{1F1F3}\u{1F1EB}||norfolk_island flag-nf|
\u{1F1F3}\u{1F1EC}||nigeria flag-ng|
\u{1F1F3}\u{1F1EE}||nicaragua flag-ni|
\u{1F1F3}\u{1F1F1}||netherlands flag-nl|
\u{1F1F3}\u{1F1F4}||norway flag-no|
\u{1F1F3}\u{1F1F5}||nepal flag-np|
\u{1F1F3}\u{1F1F7}||nauru flag-nr|
\u{1F1F3}\u{1F1FA}||niue flag-nu|
\u{1F1F3}\u{1F1FF}||new_zealand flag-nz|
\u{1F1F4}\u{1F1F2}||oman flag-om|
\u{1F1F5}\u{1F1E6}||panama flag-pa|
\u{1F1F5}\u{1F1EA}||peru flag-pe|
\u{1F1F5}\u{1F1EB}||french_polynesia flag-pf|
\u{1F1F5}\u{1F1EC}||papua_new_guinea flag-pg|
\u{1F1F5}\u{1F1ED}||philippines flag-ph|
\u{1F1F5}\u{1F1F0}||pakistan flag-pk|
\u{1F1F5}\u{1F1F1}||poland flag-pl|
\u{1F1F5}\u{1F1F2}||st_pierre_miquelon flag-pm|
\u{1F1F5}\u{1F1F3}||pitcairn_islands flag-pn|
\u{1F1F5}\u{1F1F7}||puerto_rico flag-pr|
\u{1F1F5}\u{1F1F8}||palestinian_territories flag-ps|
\u{1F1F5}\u{1F1F9}||portugal flag-pt|
\u{1F1F5}\u{1F1FC}||palau flag-pw|
\u{1F1F5}\u{1F1FE}||paraguay flag-py|
\u{1F1F6}\u{1F1E6}||qatar flag-qa|
\u{1F1F7}\u{1F1EA}||reunion flag-re|
\u{1F1F7}\u{1F1F4}||romania flag-ro|
\u{1F1F7}\u{1F1F8}||serbia flag-rs|
\u{1F1F7}\u{1F1FA}||ru flag-ru|russia
\u{1F1F7}\u{1F1FC}||rwanda flag-rw|
\u{1F1F8}\u{1F1E6}||saudi_arabia flag-sa|
\u{1F1F8}\u{1F1E7}||solomon_islands flag-sb|
\u{1F1F8}\u{1F1E8}||seychelles flag-sc|
\u{1F1F8}\u{1F1E9}||sudan flag-sd|
\u{1F1F8}\u{1F1EA}||sweden flag-se|
\u{1F1F8}\u{1F1EC}||singapore flag-sg|
\u{1F1F8}\u{1F1ED}||st_helena flag-sh|ascension tristan da cunha
\u{1F1F8}\u{1F1EE}||slovenia flag-si|
\u{1F1F8}\u{1F1EF}||svalbard_jan_mayen flag-sj|
\u{1F1F8}\u{1F1F0}||slovakia flag-sk|
\u{1F1F8}\u{1F1F1}||sierra_leone flag-sl|
\u{1F1F8}\u{1F1F2}||san_marino flag-sm|
\u{1F1F8}\u{1F1F3}||senegal flag-sn|
\u{1F1F8}\u{1F1F4}||somalia flag-so|
\u{1F1F8}\u{1F1F7}||suriname flag-sr|
\u{1F1F8}\u{1F1F8}||south_sudan flag-ss|
\u{1F1F8}\u{1F1F9}||sao_tome_principe flag-st|
\u{1F1F8}\u{1F1FB}||el_salvador flag-sv|
\u{1F1F8}\u{1F1FD}||sint_maarten flag-sx|
\u{1F1F8}\u{1F1FE}||syria flag-sy|
\u{1F1F8}\u{1F1FF}||swaziland flag-sz|eswatini
\u{1F1F9}\u{1F1E6}||tristan_da_cunha flag-ta|
\u{1F1F9}\u{1F1E8}||turks_caicos_islands flag-tc|
\u{1F1F9}\u{1F1E9}||chad flag-td|
\u{1F1F9}\u{1F1EB}||french_southern_territories flag-tf|and antarctic lands
\u{1F1F9}\u{1F1EC}||togo flag-tg|
\u{1F1F9}\u{1F1ED}||thailand flag-th|
\u{1F1F9}\u{1F1EF}||tajikistan flag-tj|
\u{1F1F9}\u{1F1F0}||tokelau flag-tk|
\u{1F1F9}\u{1F1F1}||timor_leste flag-tl|
\u{1F1F9}\u{1F1F2}||turkmenistan flag-tm|
\u{1F1F9}\u{1F1F3}||tunisia flag-tn|
\u{1F1F9}\u{1F1F4}||tonga flag-to|
\u{1F1F9}\u{1F1F7}||tr flag-tr|turkiye
\u{1F1F9}\u{1F1F9}||trinidad_tobago flag-tt|
\u{1F1F9}\u{1F1FB}||tuvalu flag-tv|
\u{1F1F9}\u{1F1FC}||taiwan flag-tw|
\u{1F1F9}\u{1F1FF}||tanzania flag-tz|
\u{1F1FA}\u{1F1E6}||ukraine flag-ua|
\u{1F1FA}\u{1F1EC}||uganda flag-ug|
\u{1F1FA}\u{1F1F2}||us_outlying_islands flag-um|u s
\u{1F1FA}\u{1F1F3}||united_nations flag-un|
\u{1F1FA}\u{1F1F8}||us flag-us|united states
\u{1F1FA}\u{1F1FE}||uruguay flag-uy|
\u{1F1FA}\u{1F1FF}||uzbekistan flag-uz|
\u{1F1FB}\u{1F1E6}||vatican_city flag-va|
\u{1F1FB}\u{1F1E8}||st_vincent_grenadines flag-vc|
\u{1F1FB}\u{1F1EA}||venezuela flag-ve|
\u{1F1FB}\u{1F1EC}||british_virgin_islands flag-vg|
\u{1F1FB}\u{1F1EE}||us_virgin_islands flag-vi|u s
\u{1F1FB}\u{1F1F3}||vietnam flag-vn|
\u{1F1FB}\u{1F1FA}||vanuatu flag-vu|
\u{1F1FC}\u{1F1EB}||wallis_futuna flag-wf|
\u{1F1FC}\u{1F1F8}||samoa flag-ws|
\u{1F1FD}\u{1F1F0}||kosovo flag-xk|
\u{1F1FE}\u{1F1EA}||yemen flag-ye|
\u{1F1FE}\u{1F1F9}||mayotte flag-yt|
\u{1F1FF}\u{1F1E6}||south_africa flag-za|
\u{1F1FF}\u{1F1F2}||zambia flag-zm|
\u{1F1FF}\u{1F1FC}||zimbabwe flag-zw|
\u{1F3F4}\u{E0067}\u{E0062}\u{E0065}\u{E006E}\u{E0067}\u{E007F}||england flag-england|gbeng
\u{1F3F4}\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}||scotland flag-scotland|gbsct
\u{1F3F4}\u{E0067}\u{E0062}\u{E0077}\u{E006C}\u{E0073}\u{E007F}||wales flag-wales|gbwls`];var E=$.map(a=>a.split(`
`).map(e=>{let[i,o,n,t]=e.split("|");return{plain:i,light:o,shortcodes:n.split(" "),words:` ${n.replace(/[_-]/g," ")} ${t}`}})),S=E.flat(),T=new Map(S.flatMap(a=>a.shortcodes.map(e=>[e,a]))),C="+1 heart joy tada eyes pray white_check_mark fire smile thinking clap rocket 100 wave cry -1".split(" "),d=()=>Number(/^[1-5]$/.exec(h("skin tone"))),P=a=>p("skin tone",String(a)),A=(a,e)=>e&&a.light?a.light.replaceAll("\u{1F3FB}",String.fromCodePoint(127994+e)):a.plain;function M(a,e=d()){let i=T.get(a.toLowerCase());return i&&A(i,e)}function f(a,e=""){let i=d();return a.filter(O).map(o=>({emoji:A(o,i),shortcode:o.shortcodes.find(n=>n.startsWith(e))??o.shortcodes[0]}))}var R=a=>f(E[a]),K=()=>f(b());function b(){let a=[...h("recent emoji").split(" "),...C];return[...new Set(a.flatMap(e=>T.get(e)??[]))].slice(0,C.length)}function L(a){p("recent emoji",[a,...b().map(e=>e.shortcodes[0])].join(" "))}function N(a){let e=a.normalize("NFKC").toLowerCase().replaceAll(":","").trim(),i=e.replaceAll(" ","_"),o=e.split(/[\s_]+/),n=b(),t=[[],[],[],[],[]];for(let l of S){let k=+!n.includes(l);l.shortcodes.includes(i)||l.plain===a?t[0].push(l):l.shortcodes.some(g=>g.startsWith(i))?t[1+k].push(l):o.every(g=>l.words.includes(` ${g}`))&&t[3+k].push(l)}return f(t.flat(),i)}var u=globalThis.OffscreenCanvas&&new OffscreenCanvas(1,1).getContext("2d"),_=new Map;function O(a){if(!u||!/[\u{1fa70}-\u{1faff}\u{1f6d5}-\u{1f6df}\u200d]/u.test(a.plain))return!0;if(!_.has(a)){let e=u.measureText(a.plain).width/u.measureText("\u{1F600}").width;_.set(a,e>.75&&e<1.8)}return _.get(a)}var w=8,U=160,D=[["emojiSmileys","\u{1F600}"],["emojiPeople","\u{1F44B}"],["emojiAnimals","\u{1F43B}"],["emojiFood","\u{1F34E}"],["emojiPlaces","\u{1F697}"],["emojiActivities","\u26BD"],["emojiObjects","\u{1F4A1}"],["emojiSymbols","\u{1F523}"],["emojiFlags","\u{1F3C1}"]];function Z(a){return new Promise(e=>{if(!a.isConnected)return e(void 0);let i=document.createElement("chat-emoji-picker");q(a,Object.assign(i,{resolve:e,role:"dialog",part:"emoji-picker",tabIndex:-1})),i.ariaLabel=r("emojiPicker")})}var y=class extends j{static properties={active:{state:!0}};static styles=v` chat-emoji-picker.popover{width:336px;height:392px;padding:0;overflow:hidden;outline:none;} chat-emoji-picker:popover-open{display:flex;flex-direction:column;} chat-emoji-picker .top{display:flex;gap:6px;padding:10px 10px 4px;} chat-emoji-picker .field{padding-block:6px;} chat-emoji-picker select.field{flex:none;width:auto;padding-inline:9px;appearance:none;cursor:pointer;} chat-emoji-picker .categories{display:flex;padding-inline:8px;border-bottom:1px solid var(--line);} chat-emoji-picker .categories button{flex:1;height:34px;border-bottom:2px solid transparent;outline-offset:-2px;text-align:center;} chat-emoji-picker .categories [aria-pressed="true"]{border-color:var(--accent);} chat-emoji-picker .categories [aria-pressed="false"]:not(:hover) span{filter:grayscale(1);opacity:0.7;} chat-emoji-picker .choices{flex:1;min-height:0;padding:0 8px 8px;overflow-y:auto;overscroll-behavior:contain;} chat-emoji-picker [role="group"]{display:grid;grid-template-columns:repeat(${w},minmax(0,1fr));} chat-emoji-picker .caption{grid-column:1 / -1;padding:8px 4px 2px;color:var(--soft);font-size:0.82em;font-weight:600;} chat-emoji-picker [role="option"]{height:38px;overflow:hidden;scroll-margin-block:30px 8px;border-radius:var(--radius);font-size:24px;line-height:38px;text-align:center;white-space:nowrap;cursor:pointer;-webkit-user-select:none;user-select:none;} chat-emoji-picker [aria-selected="true"]{background:var(--tint);box-shadow:inset 0 0 0 1px var(--accent);} chat-emoji-picker .preview{flex:none;height:34px;padding-inline:12px;border-top:1px solid var(--line);color:var(--soft);font-size:0.87em;line-height:33px;} @media (pointer:coarse){chat-emoji-picker.popover{width:370px;} chat-emoji-picker .categories{flex:none;overflow-x:auto;scrollbar-width:none;} chat-emoji-picker [role="option"]{line-height:44px;}} @media (forced-colors){chat-emoji-picker [aria-selected="true"]{outline:2px solid;outline-offset:-2px;}} `;#i="";#o=0;#n=[];#e=[];connectedCallback(){super.connectedCallback(),this.#r()}disconnectedCallback(){super.disconnectedCallback(),this.resolve()}sessionChanged(){}firstUpdated(){(m()?this:this.#a).focus({preventScroll:!0})}get#a(){return this.querySelector("input")}#r(){this.#i?this.#n=[["emojiFound",N(this.#i).slice(0,U)]]:(this.#n=[[D[this.#o][0],R(this.#o)]],this.#o===0&&this.#n.unshift(["emojiRecent",K()])),this.#e=this.#n.flatMap(([,e])=>e),this.active=0,this.querySelector(".choices")?.scrollTo(0,0),this.requestUpdate()}render(){let{shortcode:e}=this.#e[this.active]??{};return c`<div class="top">
        <input class="field" dir="auto" role="combobox" aria-expanded=${this.#e.length>0}
          aria-controls="emoji-list" aria-activedescendant=${this.#e.length?`emoji-${this.active}`:s}
          aria-label=${r("emojiSearch")} placeholder=${r("emojiSearch")} maxlength="100"
          autocomplete="off" autocapitalize="off" spellcheck="false" @input=${this.#c} @keydown=${this.#g} />
        <select class="field" aria-label=${r("skinTone")} title=${r("skinTone")} @change=${this.#d}>
          ${[0,1,2,3,4,5].map(i=>c`<option ?selected=${i===d()}>${M("hand",i)}</option>`)}
        </select>
      </div>
      <div class="categories">${D.map((i,o)=>this.#l(i,o))}</div>
      <div class="choices" id="emoji-list" role=${this.#e.length?"listbox":s} tabindex="-1"
        aria-label=${this.#e.length?r("emojiPicker"):s}
        @click=${this.#h} @pointermove=${this.#m} @mousedown=${i=>i.preventDefault()}>
        ${this.#e.length?this.#s():s}
      </div>
      <div class="preview ellipsis">
        <span role="status">${this.#e.length?s:r("emojiNotFound")}</span>
        <bdi dir="ltr">${e?`:${e}:`:s}</bdi>
      </div>`}#l([e,i],o){let n=()=>{this.#o=o,this.#a.value="",this.#i="",this.#r(),m()||this.#a.focus()};return c`<button type="button" title=${r(e)} aria-label=${r(e)}
      aria-pressed=${!this.#i&&o===this.#o} @click=${n}><span>${i}</span></button>`}#s(){let e=-1,i=({emoji:o})=>(e++,c`<div role="option" id="emoji-${e}" aria-selected=${e===this.active}>${o}</div>`);return this.#n.map(([o,n])=>c`<div role="group" aria-label=${r(o)}>
          <div class="caption" aria-hidden="true">${r(o)}</div>${n.map(i)}
        </div>`)}#c(){this.#i=this.#a.value.trim(),this.#r()}#d(e){P(e.target.selectedIndex),this.#r()}#g(e){if(x(e)||e.shiftKey||e.ctrlKey||e.altKey||e.metaKey)return;let i=this.matches(":dir(rtl)")?-1:1,o={ArrowRight:i,ArrowLeft:-i,ArrowDown:w,ArrowUp:-w}[e.key];if(e.key==="Enter")return e.preventDefault(),this.#t(this.active);let n=this.#a.selectionStart===this.#a.value.length,t=o===1&&!this.active&&!n;!o||this.active+o<0||t||(e.preventDefault(),this.active=Math.max(0,Math.min(this.active+o,this.#e.length-1)),this.querySelector(`#emoji-${this.active}`)?.scrollIntoView({block:"nearest"}))}#m(e){e.pointerType==="mouse"&&(this.active=F(e)??this.active)}#h(e){this.#t(F(e)??-1)}#t(e){let i=this.#e[e];i&&(L(i.shortcode),this.hidePopover(),this.resolve(i.emoji))}};z("chat-emoji-picker",y);function F({target:a}){let{role:e,id:i}=a;return e==="option"?Number(i.slice(6)):void 0}export{M as lookUp,N as search,Z as showPicker};
